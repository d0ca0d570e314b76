package fleet

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// copiesAhead is how many nodes may have their closure before their turn, or be getting it, unless
// more nodes are deployed at once. README.md says why so few.
const copiesAhead = 2

// supply is how a node gets its closure: in its turn, or before it.
type supply struct {
	deciding sync.Mutex // held while somebody finds out who copies
	// early is the copy that began before the node's turn; nil if there is none.
	early *earlyCopy
	// silent is set while the turn has not come to the copy, whose progress nobody sees then.
	silent atomic.Bool
	// passed is closed by letPass when copies to later nodes need not wait for this node.
	passed  chan struct{}
	letPass func()
}

// earlyCopy is a copy that began before its node's turn.
type earlyCopy struct {
	done   chan struct{} // closed when it has ended
	copied performed     // its record comes in the turn
	used   bool          // the turn has come to it
}

func newSupply() supply {
	passed := make(chan struct{})
	return supply{passed: passed, letPass: sync.OnceFunc(func() { close(passed) })}
}

// copiesAhead reports whether nodes get their closure before their turn. If the copy is all that
// happens to a node, it happens in its turn.
func (f *Fleet) copiesAhead() bool {
	return f.Rollback == nil && f.Goal != GoalPush && f.Goal != GoalSecrets
}

// copyAhead copies closures to the next nodes, in their order, while earlier ones are deployed. The
// returned function waits until all copies have ended.
//
// A node that copies in its own turn has the uplink for itself: others wait until it has its closure.
func (r *Run) copyAhead(ctx context.Context, nodes []*deployment) (wait func()) {
	var copying conc.WaitGroup
	places := make(chan struct{}, max(copiesAhead, r.fleet.Rollout.AtOnce()))
	copying.Go(func() {
		for _, d := range nodes {
			// All earlier nodes have been probed by now, so it is known whose machine this is.
			<-d.early.done
			d.awaitProof(d.lifetime)
			places <- struct{}{}
			if r.stopReason(ctx) == "" && d.beginsCopyAhead() {
				copying.Go(func() {
					d.copyEarly()
					<-d.begun
					<-places
				})
				continue
			}
			<-places
			<-d.supply.passed
		}
	})
	return copying.Wait
}

// Supply says that a node's system is built while others still build. If the node is among the first ones, its host
// gets the closure now. Call it before [Run.Deploy].
func (r *Run) Supply(name string) {
	f := r.fleet
	i := slices.IndexFunc(r.counted, func(d *deployment) bool { return d.node.Name == name })
	if i < 0 || i >= len(r.firstNodes()) || !f.copiesAhead() || f.Rollout.Chosen() == rollout.Lockstep {
		return
	}
	d := r.counted[i]
	if id := d.identity(); d.decided != nil || id != nil && id.SameAddressAs != "" {
		return
	}
	others := slices.DeleteFunc(slices.Clone(r.firstNodes()), func(o *deployment) bool { return o.decided != nil })
	r.closing.Go(func() {
		if d.probeOnce(); !d.rivalsAnswered(others) {
			return
		}
		r.supplying <- struct{}{}
		defer func() { <-r.supplying }()
		if r.stopReason(d.lifetime) == "" && d.beginsCopyAhead() {
			d.copyEarly()
		}
	})
}

// firstNodes are those whose hosts may be contacted during the builds.
func (r *Run) firstNodes() []*deployment {
	return r.counted[:min(probesAhead, r.fleet.Rollout.Waves(len(r.counted))[0].To)]
}

// copyEarly makes the copy that [deployment.beginsCopyAhead] has announced.
func (d *deployment) copyEarly() {
	d.supply.early.copied = d.measure(d.lifetime, report.Copy, d.copy)
	close(d.supply.early.done)
}

// beginsCopyAhead reports whether the node gets its closure now, before its turn.
func (d *deployment) beginsCopyAhead() bool {
	s := &d.supply
	s.deciding.Lock()
	defer s.deciding.Unlock()
	select {
	case <-d.begun:
		return false
	default:
	}
	if !d.answered {
		// It is tried again in its turn, and may turn out to be the machine of a later node.
		return false
	}
	s.letPass()
	if s.early != nil || !d.lacksClosure() {
		return false
	}
	s.early = &earlyCopy{done: make(chan struct{})}
	s.silent.Store(true)
	return true
}

// lacksClosure reports whether the deploy will copy something, as far as the early probe shows.
func (d *deployment) lacksClosure() bool {
	if d.early.probed.end != nil || d.early.asked.end != nil || !d.copies() || d.host.MachineID == "" {
		return false
	}
	if probed := d.judgeHost(); probed.end != nil || d.movedSincePlan(probed) != "" {
		return false
	}
	return d.fleet.machines.wouldAssign(d.host.MachineID, d.candidate())
}

// earlyCopy returns the copy that began before the turn; nil if there is none. The turn must have come,
// so that none begins any more.
func (d *deployment) earlyCopy() *earlyCopy {
	d.supply.deciding.Lock()
	defer d.supply.deciding.Unlock()
	return d.supply.early
}

// underWay reports whether there is a copy that has not ended. It uses the connection.
func (c *earlyCopy) underWay() bool {
	if c == nil {
		return false
	}
	select {
	case <-c.done:
		return false
	default:
		return true
	}
}

// copiedAhead returns the copy that began before the turn, when it has ended; nil if there is none
// that counts. One that failed before the turn doesn't: an earlier node may have been in its way.
func (d *deployment) copiedAhead() *performed {
	c := d.earlyCopy()
	failureCounts := c.underWay()
	d.supply.silent.Store(false)
	if c == nil || c.used {
		return nil
	}
	<-c.done
	c.used = true
	// A host that builds its system lacks that until then.
	collected := d.triedAt.After(c.copied.at) && !d.host.Valid && !d.buildsOnHost()
	if c.copied.end != nil && !failureCounts || c.copied.end == nil && collected {
		return nil
	}
	return &c.copied
}

// endCopyAhead ends a copy to which the turn has not come, and says what it left on the host.
func (d *deployment) endCopyAhead() (notes []string) {
	c := d.earlyCopy()
	if c == nil || c.used {
		return nil
	}
	d.release()
	<-c.done
	c.used = true
	switch {
	case c.copied.end == nil:
		return []string{"the closure was copied before the node's turn and stays in the host's store until it is collected as garbage"}
	case c.copied.copied != nil:
		return []string{"a copy of the closure had begun before the node's turn and was stopped; paths that have arrived stay in the host's store until they are collected as garbage"}
	}
	return nil
}
