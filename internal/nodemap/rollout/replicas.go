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
	// Available is also the state of an optional host that is offline, and of every host in a rollback.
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
}

// hasNothingToLose reports whether the host is known to be unavailable anyway, so that its deploy may be the repair.
func (r Reading) hasNothingToLose() bool { return !r.IsSilent && (r.State == Busy || r.State == Down) }

// Replica is a node that has a tag with a limit.
type Replica struct {
	Name string
	Tags []string
	// Changing says that this run is changing its host.
	Changing bool
	// IsHarmed says that a deploy of this run has failed on its host, and not just by a fault that the host had before.
	IsHarmed bool
	Reading
}

// holdsBack reports whether the replica counts as unavailable when another node wants to begin.
func (r Replica) holdsBack(node Replica) bool {
	switch {
	case r.Changing:
		return true
	case r.IsHarmed && r.State != Available: // the same change may take what still works on the node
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

// Obstacles are all that keep one node from beginning.
type Obstacles []Obstacle

// Obstacles returns the limits that the named node would exceed by changing its host; none if it may begin. replicas must have
// every node with one of its limited tags.
func (b Budget) Obstacles(name string, replicas []Replica) Obstacles {
	i := slices.IndexFunc(replicas, func(r Replica) bool { return r.Name == name })
	if i < 0 {
		return nil
	}
	var all Obstacles
	for _, tag := range b.Limited(replicas[i].Tags) {
		group := withTag(replicas, tag)
		allowed := b[tag].Of(len(group))
		unavailable := slices.DeleteFunc(group, func(r Replica) bool { return r.Name == name || !r.holdsBack(replicas[i]) })
		if len(unavailable)+1 > allowed {
			all = append(all, Obstacle{Tag: tag, Limit: b[tag], Unavailable: unavailable})
		}
	}
	return all
}

// Peers names the nodes whose readings can decide about the named one, which is among them if there are any.
func (b Budget) Peers(name string, replicas []Replica) []string {
	var peers []string
	for _, tag := range b.Tags() {
		group := nameEach(withTag(replicas, tag))
		if slices.Contains(group, name) && b[tag].Of(len(group)) < len(group) {
			peers = append(peers, group...)
		}
	}
	slices.Sort(peers)
	return slices.Compact(peers)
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
	replicas = slices.Clone(replicas)
	for i, r := range replicas {
		replicas[i].Changing = slices.Contains(batch, r.Name)
	}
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

// Foresee says for a plan what would hold the named node back, if the nodes in changing are deployed too. isFinal is false if
// those deploys or the end of somebody else's may make room.
func (b Budget) Foresee(name string, changing []string, replicas []Replica) (obstacles Obstacles, isFinal bool) {
	later := slices.Clone(replicas)
	for i, r := range later {
		if r.Name != name && (r.State == Busy || slices.Contains(changing, r.Name)) {
			later[i].Reading = Reading{}
		}
	}
	if obstacles := b.Obstacles(name, later); obstacles != nil {
		return obstacles, true
	}
	return b.Obstacles(name, replicas), false
}

// AwaitsUs reports whether this run is changing one of the nodes in the way.
func (all Obstacles) AwaitsUs() bool {
	return slices.ContainsFunc(all, func(o Obstacle) bool {
		return slices.ContainsFunc(o.Unavailable, func(r Replica) bool { return r.Changing })
	})
}

// Busy names the nodes in the way that another deploy is changing.
func (all Obstacles) Busy() []string {
	var busy []string
	for _, o := range all {
		for _, r := range o.Unavailable {
			if r.State == Busy && !r.Changing {
				busy = append(busy, r.Name)
			}
		}
	}
	return busy
}

// String names the limits, and the nodes that use them up with their causes.
func (all Obstacles) String() string {
	var parts []string
	for _, o := range all {
		var causes []string
		for _, r := range o.Unavailable {
			if r.Changing {
				causes = append(causes, r.Name+" is being deployed")
			} else {
				causes = append(causes, fmt.Sprintf("%s is unavailable (%s)", r.Name, r.Cause))
			}
		}
		parts = append(parts, fmt.Sprintf("maxUnavailable %s=%v: %s", o.Tag, o.Limit, strings.Join(causes, ", ")))
	}
	return strings.Join(parts, "; ")
}

func withTag(replicas []Replica, tag string) []Replica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r Replica) bool { return !slices.Contains(r.Tags, tag) })
}

func nameEach(replicas []Replica) []string {
	return lists.Map(replicas, func(r Replica) string { return r.Name })
}
