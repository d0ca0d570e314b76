package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Run is a deploy of all nodes. It ends with [Run.Deploy] or [Run.Abandon].
//
// A wave is cut into groups: with lockstep all nodes that are ready are one group, and otherwise each node is its own. A group
// begins when there is a free place, its dependencies have ended and no stop rule is broken. ahead.go has what a node may do before that.
type Run struct {
	fleet *Fleet
	nodes []*task
	// counted are the nodes that are not left out. Only they have a place in the rollout.
	counted []*task
	// supplying has a token for each copy of [Run.Supply], and oneEnded one after the end of a node.
	supplying, oneEnded chan struct{}
	// closing waits for connections that are being closed, for trials of elevations, [Run.Approach] and [Run.Supply].
	closing conc.WaitGroup
	// ledger is nil without [Fleet.Replicas].
	ledger *ledger
	// ids are those of the nodes' deploys.
	ids []string
	// current is the wave that is deployed or watched, and ending says that the last one is over.
	current rollout.Wave
	ending  bool
	tested  rollout.Canaries
	order   *rollout.Order[*task]
	lost    atomic.Pointer[string] // why reboots have stopped
	drained sync.Map               // by the name of a step, the first node that it has left drained

	mu     sync.Mutex
	shown  int // how many results have been emitted
	ended  []rollout.Ended
	broken string // the stop rule that keeps more nodes from starting; empty if none does
	// endedLast is the last node that has ended after going to its host.
	endedLast *task
}

// Run deploys the nodes in order: one at a time, or as [Fleet.Rollout] says. It connects to hosts,
// probes them and copies closures before their turn; the records of that come in their turn.
//
// A node that fails does not stop the later ones, unless a rule of the rollout does. When ctx ends,
// no further node starts. buildErrors has the nodes that did not build. There is one result for each
// node, in order, with what the watch has found since.
func (f *Fleet) Run(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error) []report.Result {
	return f.Start(ctx, nodes).Deploy(ctx, buildErrors)
}

// Start prepares [Fleet.Run] for nodes whose systems may still be building.
func (f *Fleet) Start(ctx context.Context, nodes []nodemap.Node) *Run {
	if f.Offline == nil {
		f.Offline = f.FindOffline(ctx, nodes)
	}
	if run := f.RunRecord; run != nil {
		run.Time = time.Now().UTC()
		job.SelectNodes(run, nodes)
	}
	r := &Run{fleet: f, nodes: f.tasks(ctx, nodes, f.Goal), supplying: make(chan struct{}, copiesAhead), oneEnded: make(chan struct{}, 1)}
	link(r.nodes)
	r.order = rollout.NewOrder(func(t *task) []*task { return t.awaits })
	r.ledger = f.newLedger(r.nodes)
	for _, t := range r.nodes {
		if r.ledger != nil {
			t.RequirePermit(func(ctx context.Context, isLocked bool) string { return r.permit(ctx, t, isLocked) })
		}
		r.ids = append(r.ids, t.ID)
		t.hold = f.holds[t.job.Node.Name]
		if t.foregone = cmp.Or(f.foregone(t.job, nil, nil), t.behindSkipped()); !t.leftOut() {
			t.place, r.counted = len(r.counted), append(r.counted, t)
		}
	}
	return r
}

// Deploy is the rest of [Fleet.Run], for when the builds have ended.
func (r *Run) Deploy(ctx context.Context, buildErrors map[string]error) []report.Result {
	contacted := map[string]string{}
	for _, t := range r.nodes {
		if t.leftOut() {
			r.skip(ctx, t, record.Foregone{Decision: t.foregone})
		} else if t.foregone = r.fleet.foregone(t.job, buildErrors[t.job.Node.Name], contacted); t.foregone != nil {
			t.abandon()
			t.Session.Withdraw() // or its early probe would decide another node's verdict by its speed
		}
	}
	r.releaseBrokenReplicas(ctx)
	for r.current.To < len(r.counted) {
		r.current = r.nextWave(ctx)
		if held := r.wave(ctx, r.counted[r.current.From:r.current.To]); len(held) > 0 {
			r.postpone(held)
		}
		wave := r.counted[r.current.From:r.current.To]
		if len(wave) == 0 {
			continue
		}
		pauses := (r.countCanaries(wave) || anyRevived(wave)) && r.fleet.Rollout.Pause > 0
		if r.current.To < len(r.counted) {
			r.watchAfterWave(ctx, wave, pauses)
		}
	}
	r.closing.Go(r.ledger.close)
	r.watchToTheEnd(ctx)
	r.closing.Wait()
	results := make([]report.Result, len(r.nodes))
	for i, t := range r.nodes {
		results[i] = *t.result
		for _, change := range t.amendments {
			report.Amend(results[i:i+1], change)
		}
	}
	return results
}

// Abandon ends a run that deploys nothing.
func (r *Run) Abandon() {
	for _, t := range r.nodes {
		t.release()
		t.begun.set()
	}
	r.closing.Wait()
	for _, t := range r.nodes {
		t.Session.Close()
	}
}

func (r *Run) lockstep() bool { return r.fleet.Rollout.Chosen() == rollout.Lockstep }

// wave deploys nodes group by group, as many groups at once as the rollout allows. It returns those that have no room in
// rollout.maxUnavailable, if later waves may make some.
func (r *Run) wave(ctx context.Context, waiting []*task) (held []*task) {
	if r.stopReason(ctx) == "" {
		endLookAhead := r.lookAhead(ctx, waiting)
		defer func() {
			if len(held) > 0 { // that work lasts until their turns
				r.closing.Go(endLookAhead)
			} else {
				endLookAhead()
			}
		}()
	}
	free := make(chan struct{}, r.fleet.Rollout.AtOnce())
	if r.lockstep() {
		free = make(chan struct{}, 1)
	}
	var work conc.WaitGroup
	defer work.Wait()
	var previous *task
	for len(waiting) > 0 {
		free <- struct{}{}
		if previous != nil && r.fleet.Rollout.ChecksEachNode() {
			r.watchBetweenNodes(ctx, previous)
		}
		var group []*task
		group, waiting = r.nextGroup(ctx, waiting)
		if len(group) == 0 {
			break
		}
		previous = group[0]
		r.watchDependencies(ctx, group)
		if r.stopReason(ctx) != "" {
			for _, later := range waiting {
				if !later.isRepair {
					later.release() // so that their copies end now, and not one after the other
				}
			}
		}
		going := slices.DeleteFunc(slices.Clone(group), func(t *task) bool { return !r.begin(ctx, t) })
		work.Go(func() {
			defer func() { <-free }()
			if r.lockstep() {
				r.deployInLockstep(ctx, group, going)
			} else if len(going) > 0 {
				r.deployAlone(ctx, going[0])
			}
		})
	}
	return waiting
}

// begin starts a node's turn, and reports whether the node goes on to its host.
func (r *Run) begin(ctx context.Context, t *task) bool {
	r.ledger.begin(t.job.Node.Name)
	if why := cmp.Or(r.heldBack(ctx, t), t.noRoom); why != "" {
		r.skip(ctx, t, record.HeldBack(why))
		return false
	}
	user, host := t.Session.Login()
	r.fleet.emit(report.Record{Announce: &report.Announce{
		Time: time.Now(), Node: t.job.Node.Name, ID: t.ID, Index: t.position + 1, Total: len(r.nodes),
		Host: host, User: user, Elevate: t.Session.Elevation(), Toplevel: t.job.Node.Toplevel.String(),
		Profiles: t.job.ProfileNames(), Combined: t.job.Node.Combined, Failed: t.failed(),
		Rollback: t.job.Rollback != nil, Stays: t.job.Rollback.Spares(t.job.Node.Name),
	}})
	t.begun.set()
	if t.foregone != nil {
		r.skip(ctx, t, record.Foregone{Decision: t.foregone})
	}
	return t.foregone == nil
}

// deployAlone deploys a node that waits for no other one between its phases.
func (r *Run) deployAlone(ctx context.Context, t *task) {
	r.fleet.enter(ctx, t, t.awaitedChange())
	r.markIfWatched(t)
	r.finish(ctx, t, t.Deploy(ctx, openGates{t, r}))
}

// openGates never make a node wait.
type openGates struct {
	*task
	run *Run
}

func (g openGates) Before(phase job.Phase) string {
	g.run.beginHandover(g.task, phase)
	return g.run.stopsNode(g.task, phase)
}

func (g openGates) After(phase job.Phase) {
	g.Publish()
	g.run.noteLoss(g.task)
	if phase == job.Copy && g.Record.End() == nil { // after a failure a stop rule may keep later nodes from their copies
		g.copied.set()
	}
}

func sideBySide[T any](nodes []T, atOnce int, work func(T)) {
	iter.Iterator[T]{MaxGoroutines: atOnce}.ForEach(nodes, func(node *T) { work(*node) })
}

// skip ends a node that doesn't go to its host.
func (r *Run) skip(ctx context.Context, t *task, why record.Event) {
	t.begun.set()
	t.abandon()
	t.Skip(why)
	r.finish(ctx, t, t.Finish(ctx))
}

// finish ends a node. Results come out in list order. Only the end of the run waits until the connection is closed.
func (r *Run) finish(ctx context.Context, t *task, result report.Result) {
	defer t.copied.set() // when the stop rules know the result
	t.isUnwell = t.Record.Outcome().IsOnlyUnwell()
	r.noteLoss(t)
	for _, step := range t.Record.Steps().Draining() {
		r.drained.LoadOrStore(step, t.job.Node.Name)
	}
	t.watcher = t.Watcher(r.fleet.FailedLate)
	if t.watcher != nil {
		result.Watched = t.watcher.IsMarked()
		if !t.watcher.Resumes() {
			t.readAt = time.Now()
		}
	} else {
		r.dropOldSecrets(ctx, t)
	}
	r.adviseHeldBack(t, &result)
	result.Commands = append(result.Commands, r.bypassCanary(t, result.Verdict)...)
	if t.watcher == nil && t.IsLastWayIn() {
		r.closing.Go(func() {
			defer t.Session.Close()
			t.OfferShell(ctx)
		})
	} else if t.watcher == nil || !r.fleet.Rollout.ChecksEachNode() { // otherwise its first reading follows at once
		r.closeUnlessNeeded(ctx, t)
	}
	if t.release(); t.Record.Written() != job.Nothing {
		r.fleet.changed.Add(1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.ledger.end(result, t.isUnwell) // when the stop rules know the result
	t.result = &result
	t.endHandover()
	if t.foregone == nil && result.Class != verdict.Neither {
		r.endedLast = t
	}
	if !result.Verdict.Good() && result.Class != verdict.Neither && !t.isUnwell {
		r.countFailure(t, result.Verdict)
	}
	select {
	case r.oneEnded <- struct{}{}:
	default:
	}
	if t.position > r.shown {
		r.fleet.emit(report.Record{Progress: &report.Progress{Time: result.Time, Node: result.Node, Verdict: result.Verdict, Text: result.Reason.EndOfOutput(1).Whole()}})
	}
	for ; r.shown < len(r.nodes) && r.nodes[r.shown].result != nil; r.shown++ {
		r.nodes[r.shown].Log.Emit(report.Record{Result: r.nodes[r.shown].result})
		for _, change := range r.nodes[r.shown].amendments {
			r.fleet.emit(change)
		}
	}
}

// countFailure applies the stop rules to one more failed node. The caller holds [Run.mu].
func (r *Run) countFailure(t *task, v verdict.Verdict) {
	r.ended = append(r.ended, rollout.Ended{Node: t.job.Node.Name, Place: t.place, Canary: r.stopsAsCanary(t, v), Verdict: string(v)})
	r.broken = r.fleet.stopRule(len(r.counted), r.ended)
}

func nodeNames(tasks []*task) []string {
	return lists.Map(tasks, func(t *task) string { return t.job.Node.Name })
}
