package rollout

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules for whose turn it is. The scheduler applies them to real hosts, and [Forecast] to a plan.

// Effect is what a successful deploy does to its host.
type Effect int

const (
	// NoEffect is that of a node which is up to date.
	NoEffect Effect = iota
	// Updates brings only secrets or steps, which tests nothing for a node whose system changes.
	Updates
	// Switches brings a new system or profile.
	Switches
)

// MostSought is how many nodes a rollout looks at in advance while it searches for canaries.
const MostSought = 16

// Canaries counts the canaries that have succeeded, by their effect.
type Canaries struct{ switched, updated int }

// Count adds a canary that has succeeded. In lockstep any change counts, because no early probe tells the other nodes apart.
func (c *Canaries) Count(p Policy, effect Effect) {
	switch {
	case effect == Switches, effect == Updates && p.Chosen() == Lockstep:
		c.switched++
	case effect == Updates:
		c.updated++
	}
}

// Missing is how many more nodes must get a new system before the others may start.
func (c Canaries) Missing(p Policy) int { return max(0, p.Canary-c.switched) }

// HaveTestedUpdates reports whether nodes that keep their systems need no further canary.
func (c Canaries) HaveTestedUpdates(p Policy) bool { return c.updated >= p.Canary }

// NextWave returns the wave that begins at a place among total nodes, and whether its nodes are canaries.
func (c Canaries) NextWave(p Policy, from, total int, keepsItsSystem func(place int) bool) (wave Wave, areCanaries bool) {
	batch := p.NextWave(from, total, 0)
	if c.Missing(p) == 0 {
		return batch, false
	}
	if c.HaveTestedUpdates(p) {
		to := from
		for to < min(batch.To, from+MostSought) && keepsItsSystem(to) {
			to++
		}
		if to > from {
			return Wave{From: from, To: to}, false
		}
	}
	return p.NextWave(from, total, c.Missing(p)), true
}

// FailedDependency is the reason of a node that doesn't start because of the verdict of one that it depends on.
func FailedDependency(name, verdict string) string {
	return fmt.Sprintf("it depends on %s, which is %s", name, verdict)
}

// Standing is what keeps a node from beginning now. With the zero value nothing does, and the node needs no room.
type Standing struct {
	// IsUnready says that a node which it depends on has not ended.
	IsUnready bool
	Obstacles Obstacles
	// Yields says that it has room, but lets a replica go first that needs its deploy more urgently.
	Yields bool
	// TakesRoom says that it is a replica which may begin to change its host.
	TakesRoom bool
}

func (s Standing) mayBegin() bool { return !s.IsUnready && s.Obstacles == nil && !s.Yields }

// Standing is that of a replica which is ready, and will change its host.
func (b Budget) Standing(name string, replicas []Replica, mayYield bool) Standing {
	s := Standing{Obstacles: b.Obstacles(name, replicas)}
	s.Yields = mayYield && s.Obstacles == nil && b.yields(name, replicas)
	s.TakesRoom = s.mayBegin()
	return s
}

// yields reports whether a more urgent replica of the run is still to come, and doesn't depend on the named one. In a deploy,
// a healthy replica that has room keeps its place.
func (b Budget) yields(name string, replicas []Replica) bool {
	node, isReplica := find(replicas, name)
	if !isReplica || (node.State != Down && !node.InRollback) {
		return false
	}
	goesFirst := func(r Replica) bool {
		awaitsNode := slices.Contains(r.Awaits, name) && !r.overtakes(node)
		return r.IsPending && !r.Changing && r.urgency() > node.urgency() && !awaitsNode
	}
	return slices.ContainsFunc(b.binding(node, replicas), func(tag string) bool { return slices.ContainsFunc(withTag(replicas, tag), goesFirst) })
}

// overtakes reports whether a replica goes before a partner in a rollback, even if it depends on that one. Otherwise the
// partner would be restarted while it may be the only one that serves.
func (r Replica) overtakes(partner Replica) bool {
	return r.InRollback && r.State == Down && !r.FailsOnlyChecks && partner.mayServe()
}

// StillAwaited returns the dependencies of a node without the partners that it overtakes, and without those that wait for them.
func StillAwaited[N any](b Budget, n N, name func(N) string, awaits func(N) []N, replicas []Replica) []N {
	node, _ := find(replicas, name(n))
	tags := b.binding(node, replicas)
	isOvertaken := func(other N) bool {
		partner, _ := find(replicas, name(other))
		return len(lists.Intersect(partner.Tags, tags)) > 0 && node.overtakes(partner)
	}
	return lists.Filter(awaits(n), func(other N) bool { return !isOvertaken(other) && !slices.ContainsFunc(awaits(other), isOvertaken) })
}

// urgency is higher for a host that is more certainly broken. A health check may be looking at the whole cluster.
func (r Reading) urgency() int {
	switch {
	case r.State != Down:
		return 0
	case r.FailsOnlyChecks:
		return 1
	}
	return 2
}

// BrokenFirst returns the nodes of a rollback's wave with the most urgent replicas in front.
func BrokenFirst[N any](waiting []N, name func(N) string, replicas []Replica) []N {
	urgency := map[string]int{}
	for _, r := range replicas {
		urgency[r.Name] = r.urgency()
	}
	return slices.SortedStableFunc(slices.Values(waiting), func(a, b N) int { return urgency[name(b)] - urgency[name(a)] })
}

// Order chooses the next node of a wave, and decides what happens if none may begin. N identifies a node.
type Order[N comparable] struct {
	awaits func(N) []N
	// postponed have let the later waves go first since a replica last began. insisting have stopped yielding.
	postponed, insisting map[N]bool
}

// NewOrder takes a function that returns the nodes of the run on which one depends, also through others.
func NewOrder[N comparable](awaits func(N) []N) *Order[N] {
	return &Order[N]{awaits: awaits, postponed: map[N]bool{}, insisting: map[N]bool{}}
}

// Choose returns the index of the first node that may begin. Without one it returns -1, and the standing of each.
func (o *Order[N]) Choose(waiting []N, ask func(index int, mayYield bool) Standing) (next int, held map[N]Standing) {
	held = map[N]Standing{}
	for i, n := range waiting {
		standing := ask(i, !o.insisting[n])
		if standing.TakesRoom { // its deploy may make room for those that had none
			clear(o.postponed)
		}
		if standing.mayBegin() {
			return i, nil
		}
		held[n] = standing
	}
	return -1, held
}

// Move is what a rollout does if no node of its wave may begin, and none is under way.
type Move int

const (
	// Postpone lets the later waves go first; see [Order.Postpone].
	Postpone Move = iota
	// ChooseAgain follows when a node has stopped yielding.
	ChooseAgain
	// GiveUp ends the nodes that have obstacles as not started.
	GiveUp
)

// Unblock takes the answer of [Order.Choose], and the nodes of the later waves.
func (o *Order[N]) Unblock(waiting, later []N, held map[N]Standing) Move {
	mayGoFirst := func(n N) bool { return !o.postponed[n] && !o.AwaitsAny(n, waiting) }
	if slices.ContainsFunc(later, mayGoFirst) {
		return Postpone
	}
	if i := slices.IndexFunc(waiting, func(n N) bool { return held[n].Yields }); i >= 0 {
		o.insisting[waiting[i]] = true
		return ChooseAgain
	}
	return GiveUp
}

// Postpone splits all nodes of a rollout into those that keep their order, and those that move to its end: the held ones, and
// all that depend on them.
func (o *Order[N]) Postpone(all, held []N) (first, last []N) {
	for _, n := range all {
		if slices.Contains(held, n) || o.AwaitsAny(n, held) {
			o.postponed[n] = true
			last = append(last, n)
		} else {
			first = append(first, n)
		}
	}
	return first, last
}

// AwaitsAny reports whether a node depends on one of the others.
func (o *Order[N]) AwaitsAny(n N, others []N) bool {
	return slices.ContainsFunc(o.awaits(n), func(awaited N) bool { return slices.Contains(others, awaited) })
}
