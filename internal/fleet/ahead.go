package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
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

// stage is a piece of work that a node can do before its turn.
type stage int

// The stages in their order. Each may be left out.
const (
	// approach connects and probes while the node's system builds.
	approach stage = iota + 1
	// elevationTrial tries to become root, with a login of its own.
	elevationTrial
	// earlyProbe connects and probes, or completes what the approach has found. The node's closure may be copied after it.
	earlyProbe
	ownTurn
)

// stages runs the work before a node's turn: one stage at a time, each at most once, and none after a later one.
type stages struct {
	busy    chan struct{} // has a token while somebody uses the node's worker
	reached stage
	probed  signal
}

// do waits for a stage that is under way, and then calls work unless the node has got that far already.
func (s *stages) do(next stage, work func()) {
	s.busy <- struct{}{}
	defer func() { <-s.busy }()
	if s.reached < next {
		work()
		s.reached = next
	}
	if s.reached >= earlyProbe {
		s.probed.set()
	}
}

// skipTo leaves out the stages up to this one that have not begun.
func (s *stages) skipTo(last stage) { s.do(last, func() {}) }

// signal is a channel that is closed when something has happened.
type signal struct {
	done chan struct{}
	set  func()
}

func newSignal() signal {
	done := make(chan struct{})
	return signal{done, sync.OnceFunc(func() { close(done) })}
}

func (s signal) isSet() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// ahead is what a node does before its turn.
type ahead struct {
	early stages
	// begun is set when the turn has come or never will, and copied when copies to later nodes need not wait for this one.
	begun, copied signal
	// isLookedAhead says that [Run.lookAhead] has taken care of it, perhaps in an earlier wave from which it was postponed.
	isLookedAhead bool
	// refused and unmet are how the early probe and the requirements would end the node.
	refused, unmet *verdict.Decision
	// firstFailure is how the approach or the trial during the builds has failed.
	firstFailure *verdict.Decision
	// changed is how many hosts the run had changed when the probe began. A host that was still
	// changing doesn't count: the probe may have come too early.
	changed int64
	// proven are the nodes of the same wave that have a pin or expect a machine id.
	proven []*task
}

func newAhead() ahead {
	return ahead{early: stages{busy: make(chan struct{}, 1), probed: newSignal()}, begun: newSignal(), copied: newSignal()}
}

// whileWaiting calls look if the probed node's turn has not come, and keeps the turn from using its worker meanwhile.
func (t *task) whileWaiting(look func()) {
	t.early.busy <- struct{}{}
	defer func() { <-t.early.busy }()
	if !t.begun.isSet() {
		look()
	}
}

// probe makes the early probe, or waits for the goroutine that does.
func (f *Fleet) probe(t *task) {
	changed := f.changed.Load()
	t.early.do(earlyProbe, func() {
		t.changed = changed
		t.Ahead(t.lifetime)
		t.refused, t.unmet = t.Record.End(), t.Unmet()
	})
}

// abandon ends the work before a node's turn that is under way, and lets no more begin.
func (t *task) abandon() {
	t.release()
	t.early.skipTo(ownTurn)
}

// enter lets a node into its host when its turn has come.
func (f *Fleet) enter(ctx context.Context, t *task, overtaken bool) {
	f.probe(t)
	gateway := f.Rollout.Chosen() == rollout.Serial && f.changed.Load() != t.changed
	if again := t.Refresh(ctx, overtaken, gateway); !again && t.Record.Answered() {
		t.awaitProof(ctx)
	}
	t.Publish()
}

// lookAhead begins what the nodes of a wave may do before their turn. The returned function waits until that has ended.
func (r *Run) lookAhead(ctx context.Context, wave []*task) (wait func()) {
	var work conc.WaitGroup
	contacted := slices.DeleteFunc(slices.Clone(wave), func(t *task) bool { return t.foregone != nil || t.isLookedAhead })
	for _, t := range contacted {
		t.isLookedAhead = true
	}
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
		case <-other.early.probed.done:
		case <-ctx.Done():
			return
		}
	}
}

// identify asks the host who it is, over a connection of its own. A failure shows in the node's turn.
func (t *task) identify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	t.askApart(ctx, func(s *session.Session) *cause.Failure {
		_, failure := s.Probe(ctx, session.Identifying(false))
		return failure
	})
}

// askApart asks the host something over a connection of its own. After a panic the node's own probe meets the same answer.
func (t *task) askApart(ctx context.Context, ask func(*session.Session) *cause.Failure) (failure *cause.Failure) {
	s := t.Session.Another()
	defer s.Close()
	_ = bug.Catch(func() {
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
	return f.policy().Supplies && f.Goal != job.GoalPush && f.Goal != job.GoalSecrets && !r.lockstep()
}

// copyAhead copies closures to the next nodes, in their order, while earlier ones are deployed. A node that copies in its
// own turn has the uplink for itself: others wait until it has its closure.
func (r *Run) copyAhead(ctx context.Context, work *conc.WaitGroup, nodes []*task) {
	places := make(chan struct{}, max(copiesAhead, r.fleet.Rollout.AtOnce()))
	for _, t := range nodes {
		// All earlier nodes have been probed by now, so it is known whose machine this is.
		<-t.early.probed.done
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
			<-t.copied.done
		}
	}
}

// earlyCopy returns the copy that a probed node gets now, before its turn; nil if it gets none.
func (r *Run) earlyCopy(ctx context.Context, t *task) (copyNow func()) {
	if r.stopReason(ctx) != "" {
		return nil
	}
	t.whileWaiting(func() {
		// A host without an answer is tried again in its turn, and may turn out to be the machine of a later node.
		if t.Record.Answered() {
			t.copied.set()
			if t.LacksClosure() {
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
	first := r.counted[:min(probesAhead, r.fleet.Rollout.NextWave(0, len(r.counted), r.fleet.Rollout.Canary).To)]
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

// WatchRefusals is [Fleet.WatchRefusals] after [Run.Approach], so it also knows of refused logins.
func (r *Run) WatchRefusals(stopBuilds func()) (end func()) {
	return r.fleet.watchRefusals(&r.closing, r.counted, slices.DeleteFunc(r.first(), (*task).second), stopBuilds)
}

func (t *task) approach() {
	t.early.do(approach, func() {
		t.Approach(t.lifetime)
		t.firstFailure = t.Record.End()
	})
}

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
	t.whileWaiting(func() {
		if t.LacksClosure() {
			id = t.Record.Plan().Host.MachineID
		}
	})
	rivals := slices.DeleteFunc(slices.Clone(others), func(o *task) bool { return id == "" || !t.Session.MayLoseTo(o.Session, id) })
	sideBySide(rivals, probesAhead, (*task).approach)
	return id != "" && !slices.ContainsFunc(rivals, func(o *task) bool { return !o.Session.Identified() })
}
