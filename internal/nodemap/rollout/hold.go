package rollout

import (
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file works out what would get a node going that the limits hold back.

// Hold is why the limits keep a node from starting.
type Hold struct {
	Obstacles Obstacles
	// Repairs are replicas in the way whose own deploys would begin, if they didn't depend on a node that is held back.
	Repairs []string
}

// Hold explains the obstacles of one of the held nodes. changes reports whether the run would change a pending replica.
func (b Budget) Hold(obstacles Obstacles, held []string, replicas []Replica, changes func(name string) bool) Hold {
	isStuck := func(r Replica) bool {
		awaitsHeld := r.IsPending && len(lists.Intersect(r.Awaits, held)) > 0
		return awaitsHeld && !r.IsSilent && b.Obstacles(r.Name, replicas) == nil
	}
	return Hold{Obstacles: obstacles, Repairs: lists.Filter(obstacles.Names(isStuck), changes)}
}

// Names returns those of the nodes in the way that fit, each once.
func (all Obstacles) Names(fits func(Replica) bool) (names []string) {
	for _, o := range all {
		names = lists.Distinct(names, nameEach(lists.Filter(o.Unavailable, fits)))
	}
	return names
}

// Needed returns the lowest limits that leave room for the node.
func (all Obstacles) Needed() Budget {
	needed := Budget{}
	for _, o := range all {
		needed[o.Tag] = Share{Given: true, Value: max(needed[o.Tag].Value, len(o.Unavailable)+1)}
	}
	return needed
}

// BatchObstacles returns the obstacles of all the named nodes, if they change their hosts together.
func (b Budget) BatchObstacles(batch []string, replicas []Replica) (all Obstacles) {
	replicas = changingTogether(batch, replicas)
	for _, name := range batch {
		all = append(all, b.Obstacles(name, replicas)...)
	}
	return all
}
