package fleet

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

const (
	// probesAhead is how many nodes are connected to and probed before their turn. Each
	// keeps an ssh process and a session of its host until then.
	probesAhead = 16
	// copiesAhead is how many nodes may have their closure before their turn, or be getting it, unless
	// more nodes are deployed at once. README.md says why so few.
	copiesAhead = 2
	// proofWait bounds how long a node without proof waits for those that have one.
	proofWait = 15 * time.Second
)

// ahead is what a node does before its turn.
type ahead struct {
	// probed is open when the early probe has ended, begun when the turn has come or never will, and passed when copies to
	// later nodes need not wait for this one.
	probed, begun, passed *latch
	// tried is a trial of the elevation, with a login of its own, and approached the probe while the node's system builds.
	tried, approached *latch
	// refused and unmet are how the early probe and the requirements would end the node.
	refused, unmet *verdict.Decision
	// changed is how many hosts the run had changed when the probe began. A host that was still
	// changing doesn't count: the probe may have come too early.
	changed int64
	// proven are the nodes of the same wave that have a pin or expect a machine id.
	proven []*task
	// deciding is held while somebody looks at a node whose turn may come.
	deciding *sync.Mutex
}

func newAhead() ahead {
	return ahead{probed: newLatch(), begun: newLatch(), passed: newLatch(), tried: newLatch(), approached: newLatch(), deciding: &sync.Mutex{}}
}

// latch is [sync.Once] with a channel that is closed afterwards.
type latch struct {
	claimed atomic.Bool
	done    chan struct{}
}

func newLatch() *latch { return &latch{done: make(chan struct{})} }

// do calls work, or waits for the goroutine that does.
func (l *latch) do(work func()) {
	if l.claimed.CompareAndSwap(false, true) {
		defer close(l.done)
		work()
		return
	}
	<-l.done
}

func (l *latch) open() { l.do(func() {}) }

// turn ends the time ahead of the node's turn.
func (t *task) turn() {
	t.deciding.Lock()
	defer t.deciding.Unlock()
	t.begun.open()
}

// beforeTurn calls look unless the node's turn has come, and keeps the turn from coming meanwhile.
func (t *task) beforeTurn(look func()) {
	t.deciding.Lock()
	defer t.deciding.Unlock()
	if !t.begun.claimed.Load() {
		look()
	}
}

// awaitScouts waits for the node's earlier logins, and lets none begin.
func (t *task) awaitScouts() {
	t.tried.open()
	t.approached.open()
}

// probe makes the early probe, or waits for the goroutine that does.
func (f *Fleet) probe(t *task) {
	t.probed.do(func() {
		t.changed = f.changed.Load()
		t.awaitScouts()
		t.Ahead(t.lifetime)
		t.refused, t.unmet = t.End(), t.Unmet()
	})
}

// abandon ends an early probe that is under way, and lets none begin.
func (t *task) abandon() {
	t.release()
	t.approached.open()
	t.probed.open()
}

// enter lets a node into its host when its turn has come.
func (f *Fleet) enter(ctx context.Context, t *task, overtaken bool) {
	f.probe(t)
	gateway := f.Rollout.Chosen() == rollout.Serial && f.changed.Load() != t.changed
	if again := t.Refresh(ctx, overtaken, gateway); !again && t.Answered() {
		t.awaitProof(ctx)
	}
	t.Conclude()
}

// lookAhead begins what the nodes of a wave may do before their turn. The returned function waits until that has ended.
func (r *Run) lookAhead(ctx context.Context, wave []*task) (wait func()) {
	var work conc.WaitGroup
	contacted := slices.DeleteFunc(slices.Clone(wave), func(t *task) bool { return t.foregone != nil })
	if r.lockstep() {
		// A group takes its probes together. No node without proof may get the machine of a pinned one that waits meanwhile.
		later := slices.DeleteFunc(slices.Clone(wave), r.ready)
		if slices.ContainsFunc(wave, func(t *task) bool { return t.Session.Unproven() }) {
			ctx, cancel := context.WithTimeout(ctx, proofWait)
			defer cancel()
			sideBySide(later, probesAhead, func(t *task) {
				if t.foregone == nil && !t.Session.Unproven() {
					t.identify(ctx)
				}
			})
		}
		if wave[0].place == 0 && len(wave)-len(later) < len(r.counted) {
			r.reportRefused(nil)
		}
		return work.Wait
	}
	r.fleet.probeAhead(&work, contacted)
	if wave[0].place == 0 {
		r.reportRefused(contacted[:min(len(contacted), probesAhead)])
	}
	if r.copiesAhead() {
		work.Go(func() { r.copyAhead(ctx, &work, contacted) })
	}
	r.reportUnmet(ctx, contacted[:min(len(contacted), probesAhead)])
	return work.Wait
}

// probeAhead probes the nodes in their order, side by side and before their turn. The work ends when each node has begun, or
// is known never to begin.
func (f *Fleet) probeAhead(work *conc.WaitGroup, nodes []*task) {
	proven := slices.DeleteFunc(slices.Clone(nodes), func(t *task) bool { return t.Session.Unproven() })
	for _, t := range nodes {
		t.proven = proven
	}
	window := make(chan struct{}, probesAhead)
	work.Go(func() {
		for _, t := range nodes {
			select {
			case <-t.begun.done: // it probes for itself
			case window <- struct{}{}:
				work.Go(func() {
					f.probe(t)
					<-t.begun.done
					<-window
				})
			}
		}
	})
}

// awaitProof waits for the early probes of nodes with a better proof than this one's. One of them may mean the same
// machine, and who answers first must not decide. Nodes further on are probed only after this one has ended.
func (t *task) awaitProof(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	for _, other := range t.proven {
		if !t.Session.Awaits(other.Session) || other.position >= t.position+probesAhead {
			continue
		}
		select {
		case <-other.probed.done:
		case <-ctx.Done():
			return
		}
	}
}

// identify asks the host who it is, over a connection of its own. A failure shows in the node's turn.
func (t *task) identify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	t.scout(ctx, func(s *session.Session) *cause.Failure {
		_, failure := s.Probe(ctx, session.Identifying(false))
		return failure
	})
}

// scout asks the host something over a connection of its own. After a panic the node's own probe meets the same answer.
func (t *task) scout(ctx context.Context, ask func(*session.Session) *cause.Failure) (failure *cause.Failure) {
	s := t.Session.Another()
	defer s.Close()
	_ = panics.Try(func() {
		if _, _, failure = s.Connect(ctx); failure == nil {
			failure = ask(s)
		}
	})
	return failure
}

// copiesAhead reports whether nodes get their closure before their turn. If the copy is all that
// happens to a node, it happens in its turn.
func (r *Run) copiesAhead() bool {
	f := r.fleet
	return f.Rollback == nil && f.Goal != job.GoalPush && f.Goal != job.GoalSecrets && !r.lockstep()
}

// copyAhead copies closures to the next nodes, in their order, while earlier ones are deployed. A node that copies in its
// own turn has the uplink for itself: others wait until it has its closure.
func (r *Run) copyAhead(ctx context.Context, work *conc.WaitGroup, nodes []*task) {
	places := make(chan struct{}, max(copiesAhead, r.fleet.Rollout.AtOnce()))
	for _, t := range nodes {
		// All earlier nodes have been probed by now, so it is known whose machine this is.
		<-t.probed.done
		t.awaitProof(t.lifetime)
		places <- struct{}{}
		if copyNow := r.earlyCopy(ctx, t); copyNow != nil {
			work.Go(func() {
				copyNow()
				<-t.begun.done
				<-places
			})
		} else {
			<-places
			<-t.passed.done
		}
	}
}

// earlyCopy returns the copy that a probed node gets now, before its turn; nil if it gets none.
func (r *Run) earlyCopy(ctx context.Context, t *task) (copyNow func()) {
	if r.stopReason(ctx) != "" {
		return nil
	}
	t.beforeTurn(func() {
		// A host without an answer is tried again in its turn, and may turn out to be the machine of a later node.
		if t.Answered() {
			if t.passed.open(); t.LacksClosure() {
				copyNow = t.CopyAhead(t.lifetime)
			}
		}
	})
	return copyNow
}

// first returns the nodes whose hosts may be contacted while systems build.
func (r *Run) first() []*task {
	if len(r.counted) == 0 || r.lockstep() {
		return nil
	}
	first := r.counted[:min(probesAhead, r.fleet.Rollout.Waves(len(r.counted))[0].To)]
	return slices.DeleteFunc(slices.Clone(first), func(t *task) bool { return t.foregone != nil })
}

// second reports whether an earlier node has the same address. Only the builds show which of the two goes there.
func (t *task) second() bool {
	return t.Session.Identity != nil && t.Session.Identity.SameAddressAs != ""
}

// Approach has the first nodes connect and probe while the systems build. Call it before [Run.Deploy].
func (r *Run) Approach() {
	for _, t := range slices.DeleteFunc(r.first(), (*task).second) {
		r.closing.Go(t.approach)
	}
}

func (t *task) approach() { t.approached.do(func() { t.Approach(t.lifetime) }) }

// Supply says that a node's system is built while others still build. If the node is among the first ones, its host
// gets the closure now. Call it before [Run.Deploy].
func (r *Run) Supply(name string) {
	first := r.first()
	i := slices.IndexFunc(first, func(t *task) bool { return t.job.Node.Name == name })
	if i < 0 || first[i].second() || !r.copiesAhead() {
		return
	}
	t := first[i]
	r.closing.Go(func() {
		if r.fleet.probe(t); !t.rivalsAnswered(first) {
			return
		}
		r.supplying <- struct{}{}
		defer func() { <-r.supplying }()
		if copyNow := r.earlyCopy(t.lifetime, t); copyNow != nil {
			copyNow()
		}
	})
}

// rivalsAnswered reports whether the node lacks its closure, and all others that could take its machine from it have said
// who they are.
func (t *task) rivalsAnswered(others []*task) bool {
	id := ""
	t.beforeTurn(func() {
		if t.LacksClosure() {
			id = t.Plan().Host.MachineID
		}
	})
	rivals := slices.DeleteFunc(slices.Clone(others), func(o *task) bool { return id == "" || !t.Session.MayLoseTo(o.Session, id) })
	sideBySide(rivals, probesAhead, func(o *task) {
		if o.approach(); o.probed.claimed.Load() {
			<-o.probed.done
		}
	})
	return id != "" && !slices.ContainsFunc(rivals, func(o *task) bool { return !o.Session.Identified() })
}
