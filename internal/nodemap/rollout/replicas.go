package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file decides whether a node may begin to change its host, given the other nodes with its tags.

// State is what a reading of a host says about its availability.
type State int

const (
	// Available is also the state of an optional host that is offline.
	Available State = iota
	// Doubtful hosts fail only health checks that no deploy has brought to them yet, and that may need the new system.
	Doubtful
	// Busy hosts are being changed by another deploy.
	Busy
	// Down hosts have a failed or stopped service, a failing health check or a failed profile, or are drained.
	Down
	// Unread hosts gave no answer, or their units or checks gave none. That holds others back, but doesn't show that the host itself has nothing to lose.
	Unread
)

// Reading is the state of a host, and its cause unless the host is available.
type Reading struct {
	State State
	Cause string
	// IsSilent says that the host gave no answer. If it is [Busy], that is known only from an earlier reading.
	IsSilent bool
	// FailingChecks are the health checks that make it [Down]. Unasked are those that say nothing, because their programs are missing.
	FailingChecks, Unasked []string
	// FailedUnits are the units that make it [Down]. FailsOnlyChecks says that nothing but its health checks does.
	FailedUnits     []string
	FailsOnlyChecks bool
	// IsRolledBack says that a rollback has brought the system that it runs.
	IsRolledBack bool
}

// hasNothingToLose reports whether the host is known to be unavailable anyway, so that its deploy may be the repair.
func (r Reading) hasNothingToLose() bool { return !r.IsSilent && (r.State == Busy || r.State == Down) }

// Replica is a node that has a tag with a limit.
type Replica struct {
	Name string
	Tags []string
	// Awaits names the nodes that it depends on, also through others.
	Awaits []string
	// InRollback says that the run is a rollback, which no reading may keep on a bad system.
	InRollback bool
	// IsPending says that it is a node of the run, and that its deploy is still to come. Changing says that this run is changing its host.
	IsPending, Changing bool
	// IsStarting says that its turn has begun, and that its first change is still to come.
	IsStarting bool
	// IsHarmed says that a deploy of this run has failed on its host, and not just by a fault that the host had before.
	IsHarmed bool
	Reading
}

// holdsBack reports whether the replica counts as unavailable when another node wants to begin.
func (r Replica) holdsBack(node Replica) bool {
	switch {
	case r.Changing:
		return true
	case node.InRollback:
		return false
	case r.IsHarmed: // even if it has recovered, the same change may break the node
		return true
	case node.hasNothingToLose():
		return false
	case node.State == Doubtful && r.State == Doubtful: // the check says nothing about the old system
		return false
	}
	return r.State != Available
}

// Obstacle is a limit that leaves no room for a node.
type Obstacle struct {
	Tag   string
	Limit Share
	// Unavailable are the other nodes that use the limit up.
	Unavailable []Replica
}

// Rule names the limit.
func (o Obstacle) Rule() string { return fmt.Sprintf("maxUnavailable %s=%v", o.Tag, o.Limit) }

// Obstacles are all that keep one node from beginning.
type Obstacles []Obstacle

// Obstacles returns the limits that the named node would exceed by changing its host; none if it may begin. replicas must have
// every node with one of its limited tags.
func (b Budget) Obstacles(name string, replicas []Replica) Obstacles {
	node, isReplica := find(replicas, name)
	if !isReplica {
		return nil
	}
	var all Obstacles
	for _, tag := range b.Limited(node.Tags) {
		var unavailable []Replica
		for _, r := range replicas {
			if r.Name != name && slices.Contains(r.Tags, tag) && r.holdsBack(node) {
				unavailable = append(unavailable, r)
			}
		}
		if len(unavailable)+1 > b[tag].Of(countTag(replicas, tag)) {
			all = append(all, Obstacle{Tag: tag, Limit: b[tag], Unavailable: unavailable})
		}
	}
	return all
}

// Peers names the nodes whose readings can decide about the named one, which is among them if there are any.
func (b Budget) Peers(name string, replicas []Replica) []string {
	var peers []string
	node, _ := find(replicas, name)
	for _, tag := range b.binding(node, replicas) {
		peers = append(peers, nameEach(withTag(replicas, tag))...)
	}
	slices.Sort(peers)
	return slices.Compact(peers)
}

// Leeway says how many times older than usual the readings may be on which the named node begins its turn and takes its lock. It is the
// node's smallest limit, because more must happen before an old reading misleads under a wide one.
//
// It is 1 unless this run is changing a peer, for whose end a node that was misled can wait. It is also 1 while another deploy is at work.
func (b Budget) Leeway(name string, replicas []Replica) int {
	node, _ := find(replicas, name)
	var limits []int
	for _, tag := range b.binding(node, replicas) {
		peers := withTag(replicas, tag)
		isUnderWay := slices.ContainsFunc(peers, func(r Replica) bool { return r.Changing })
		hasOtherDeploy := slices.ContainsFunc(peers, func(r Replica) bool { return r.State == Busy })
		if !isUnderWay || hasOtherDeploy {
			return 1
		}
		limits = append(limits, b[tag].Of(len(peers)))
	}
	if len(limits) == 0 {
		return 1
	}
	return slices.Min(limits)
}

// binding returns those of a node's tags whose limits don't let all replicas be unavailable at once.
func (b Budget) binding(node Replica, replicas []Replica) []string {
	return lists.Filter(b.Limited(node.Tags), func(tag string) bool {
		total := countTag(replicas, tag)
		return b[tag].Of(total) < total
	})
}

// BlindSpots warns of the health checks of the named node's peers that were not asked.
func (b Budget) BlindSpots(name string, replicas []Replica) (warnings []string) {
	peers, lacking := b.Peers(name, replicas), map[string][]string{}
	for _, r := range replicas {
		if r.Name != name && !r.Changing && r.State == Available && slices.Contains(peers, r.Name) {
			for _, check := range r.Unasked {
				lacking[check] = append(lacking[check], r.Name)
			}
		}
	}
	for _, check := range slices.Sorted(maps.Keys(lacking)) {
		warnings = append(warnings, fmt.Sprintf("maxUnavailable counts %s as available without the check %q, whose program isn't built or copied yet",
			names(lacking[check]), check))
	}
	return warnings
}

// RefuseBatch says why the named nodes can't change their hosts in lockstep; empty if they can.
func (b Budget) RefuseBatch(batch []string, replicas []Replica) string {
	replicas = changingTogether(batch, replicas)
	for _, tag := range b.Tags() {
		group := withTag(replicas, tag)
		allowed := b[tag].Of(len(group))
		together := slices.DeleteFunc(group, func(r Replica) bool { return !r.Changing })
		if len(together) > allowed {
			return fmt.Sprintf("maxUnavailable %s=%v: lockstep would change %s together; use a smaller --batch, or another --strategy",
				tag, b[tag], names(nameEach(together)))
		}
	}
	for _, name := range batch {
		if obstacles := b.Obstacles(name, replicas); obstacles != nil {
			return fmt.Sprintf("its lockstep batch has no room for %s: %v", name, obstacles)
		}
	}
	return ""
}

// changingTogether returns the replicas as they are while the run changes those of a batch, and no others.
func changingTogether(batch []string, replicas []Replica) []Replica {
	return lists.Map(replicas, func(r Replica) Replica {
		r.Changing = slices.Contains(batch, r.Name)
		return r
	})
}

// AwaitsUs reports whether this run is changing one of the nodes in the way.
func (all Obstacles) AwaitsUs() bool {
	return slices.ContainsFunc(all, func(o Obstacle) bool {
		return slices.ContainsFunc(o.Unavailable, func(r Replica) bool { return r.Changing })
	})
}

// Busy names the nodes in the way that another deploy is changing.
func (all Obstacles) Busy() []string {
	return all.Names(func(r Replica) bool { return r.State == Busy && !r.Changing })
}

// String names the limits, and the nodes that use them up with their causes.
func (all Obstacles) String() string {
	var parts []string
	for _, o := range all {
		var causes []string
		for _, r := range o.Unavailable {
			switch {
			case r.Changing:
				causes = append(causes, r.Name+" is being deployed")
			case r.IsHarmed && r.State == Available:
				causes = append(causes, r.Name+" counts as unavailable, because this run has failed there")
			default:
				causes = append(causes, fmt.Sprintf("%s is unavailable (%s)", r.Name, r.Cause))
			}
		}
		parts = append(parts, o.Rule()+": "+strings.Join(causes, ", "))
	}
	return strings.Join(parts, "; ")
}

func find(replicas []Replica, name string) (Replica, bool) {
	if i := slices.IndexFunc(replicas, func(r Replica) bool { return r.Name == name }); i >= 0 {
		return replicas[i], true
	}
	return Replica{}, false
}

func countTag(replicas []Replica, tag string) (count int) {
	for _, r := range replicas {
		if slices.Contains(r.Tags, tag) {
			count++
		}
	}
	return count
}

func withTag(replicas []Replica, tag string) []Replica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r Replica) bool { return !slices.Contains(r.Tags, tag) })
}

func nameEach(replicas []Replica) []string {
	return lists.Map(replicas, func(r Replica) string { return r.Name })
}
