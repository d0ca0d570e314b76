package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Run is a deploy of all nodes. It ends with [Run.Deploy] or [Run.Abandon].
//
// There is one scheduler. A wave is cut into groups, and a group takes each phase together: with lockstep all nodes that
// are ready are one group, and otherwise each node is its own. Gates stand before a group (a free place, dependsOn, the stop
// rules) and, in lockstep, before each phase. ahead.go has what a node may do before its turn.
type Run struct {
	fleet *Fleet
	nodes []*task
	// counted are the nodes that are not left out. Only they have a place in the rollout.
	counted []*task
	// supplying has a token for each copy of [Run.Supply], and oneEnded one after the end of a node.
	supplying, oneEnded chan struct{}
	// closing waits for connections that are being closed, for trials of elevations, [Run.Approach] and [Run.Supply].
	closing conc.WaitGroup

	mu     sync.Mutex
	shown  int // how many results have been emitted
	ended  []rollout.Ended
	broken string // the stop rule that keeps more nodes from starting; empty if none does
}

// Run deploys the nodes in order: one at a time, or as [Fleet.Rollout] says. It connects to hosts,
// probes them and copies closures before their turn; the records of that come in their turn.
//
// A node that fails does not stop the later ones, unless a rule of the rollout does. When ctx ends,
// no further node starts. buildErrors has the nodes that did not build. There is one result for each
// node, in order.
func (f *Fleet) Run(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error) []report.Result {
	return f.Start(ctx, nodes).Deploy(ctx, buildErrors)
}

// Start prepares [Fleet.Run] for nodes whose systems may still be building.
func (f *Fleet) Start(ctx context.Context, nodes []nodemap.Node) *Run {
	if f.Offline == nil {
		f.Offline = f.FindOffline(ctx, nodes)
	}
	r := &Run{fleet: f, nodes: f.tasks(ctx, nodes, f.Goal), supplying: make(chan struct{}, copiesAhead), oneEnded: make(chan struct{}, 1)}
	link(r.nodes)
	for _, t := range r.nodes {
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
			r.forgo(ctx, t, record.Foregone{Decision: t.foregone})
		} else if t.foregone = r.fleet.foregone(t.job, buildErrors[t.job.Node.Name], contacted); t.foregone != nil {
			t.abandon()
			t.Session.Withdraw() // or its early probe would decide another node's verdict by its speed
		}
	}
	for _, wave := range r.fleet.Rollout.Waves(len(r.counted)) {
		r.pause(ctx, wave)
		r.wave(ctx, r.counted[wave.From:wave.To])
	}
	r.closing.Wait()
	results := make([]report.Result, len(r.nodes))
	for i, t := range r.nodes {
		results[i] = *t.result
	}
	return results
}

// Abandon ends a run that deploys nothing.
func (r *Run) Abandon() {
	for _, t := range r.nodes {
		t.release()
	}
	r.closing.Wait()
	for _, t := range r.nodes {
		t.Session.Close()
	}
}

func (r *Run) lockstep() bool { return r.fleet.Rollout.Chosen() == rollout.Lockstep }

// wave deploys nodes group by group, as many groups at once as the rollout allows.
func (r *Run) wave(ctx context.Context, waiting []*task) {
	if r.stopReason(ctx) == "" {
		defer r.lookAhead(ctx, waiting)()
	}
	free := make(chan struct{}, r.fleet.Rollout.AtOnce())
	if r.lockstep() {
		free = make(chan struct{}, 1)
	}
	var work conc.WaitGroup
	defer work.Wait()
	for len(waiting) > 0 {
		free <- struct{}{}
		var group []*task
		group, waiting = r.nextGroup(waiting)
		if r.stopReason(ctx) != "" {
			for _, later := range waiting {
				later.release() // so that their copies end now, and not one after the other
			}
		}
		going := slices.DeleteFunc(slices.Clone(group), func(t *task) bool { return !r.begin(ctx, t) })
		work.Go(func() {
			defer func() { <-free }()
			r.march(ctx, group, going)
		})
	}
}

// begin starts a node's turn, and reports whether the node goes on to its host.
func (r *Run) begin(ctx context.Context, t *task) bool {
	if why := r.heldBack(ctx, t); why != "" {
		r.forgo(ctx, t, record.HeldBack(why))
		return false
	}
	user, host := t.Session.Login()
	r.fleet.emit(report.Record{Announce: &report.Announce{
		Time: time.Now(), Node: t.job.Node.Name, Index: t.position + 1, Total: len(r.nodes),
		Host: host, User: user, Elevate: t.Session.Elevation(), Toplevel: t.job.Node.Toplevel.String(),
		Profiles: t.job.ProfileNames(), Rollback: t.job.Rollback != nil, Combined: t.job.Node.Combined, Failed: t.failed(),
	}})
	if t.turn(); t.foregone != nil {
		r.forgo(ctx, t, record.Foregone{Decision: t.foregone})
	}
	return t.foregone == nil
}

// march takes the nodes of a group through their phases. None begins a phase before all have finished the previous one, and
// a node that has ended drops out.
func (r *Run) march(ctx context.Context, group, going []*task) {
	for _, t := range going {
		if !r.lockstep() {
			r.fleet.enter(ctx, t, t.awaitedChange())
		}
		t.next = t.Next()
	}
	rechecked := !r.lockstep()
	for phase, takers := earliest(going); len(going) > 0; {
		halt, atOnce := r.halts(ctx, phase), r.fleet.Rollout.AtOnce()
		take := func(t *task) {
			t.awaitScouts()
			t.Take(ctx, t.next)
		}
		switch {
		case halt != "":
			take = func(t *task) { t.Halt(t.next, halt) }
		case !rechecked && !phase.Precedes(job.Secrets) && ctx.Err() == nil:
			// The copies have taken their time. A node that needs more by now must not get it behind the others' barriers.
			rechecked, phase, takers, take = true, job.Build, going, func(t *task) { t.Recheck(ctx) }
			fallthrough
		case phase.Writes == job.Nothing:
			atOnce = max(atOnce, probesAhead)
		}
		sideBySide(takers, atOnce, take)
		for _, t := range takers {
			t.Conclude()
			if t.next = t.Next(); phase == job.Copy && t.End() == nil { // after a failure a stop rule may keep later nodes from their copies
				t.passed.open()
			}
		}
		ended := slices.DeleteFunc(slices.Clone(takers), func(t *task) bool { return t.End() == nil && (phase != job.Done || t.next != job.Done) })
		// What is to be undone takes its time.
		results := iter.Mapper[*task, report.Result]{MaxGoroutines: probesAhead}.Map(ended, func(t **task) report.Result { return (*t).Finish(ctx) })
		for i, t := range ended {
			r.finish(t, results[i])
		}
		passed := phase
		going = slices.DeleteFunc(slices.Clone(going), func(t *task) bool { return t.result != nil })
		phase, takers = earliest(going)
		r.reportFailed(group, passed, phase)
	}
}

// earliest is the first phase that one of the nodes has still to take, and those that take it. Each step is a phase by its
// name, in an order that keeps that of each node.
func earliest(going []*task) (first job.Phase, takers []*task) {
	first = job.Done
	for _, t := range going {
		if t.next.Rank < first.Rank {
			first = t.next
		}
	}
	takers = slices.DeleteFunc(slices.Clone(going), func(t *task) bool { return t.next.Rank != first.Rank })
	if first.Step != "" {
		lists := make([][]nodemap.Step, len(takers))
		for i, t := range takers {
			lists[i] = first.Part.Of(t.job.Node)[t.next.Index:]
		}
		first.Step = steps.First(lists)
	}
	return first, slices.DeleteFunc(takers, func(t *task) bool { return t.next.Step != first.Step })
}

func sideBySide(nodes []*task, atOnce int, work func(*task)) {
	iter.Iterator[*task]{MaxGoroutines: atOnce}.ForEach(nodes, func(t **task) { work(*t) })
}

// forgo ends a node that doesn't go to its host.
func (r *Run) forgo(ctx context.Context, t *task, why record.Event) {
	t.abandon()
	t.turn()
	t.Forgo(why)
	r.finish(t, t.Finish(ctx))
}

// finish ends a node. Results come out in list order. Only the end of the run waits until the connection is closed.
func (r *Run) finish(t *task, result report.Result) {
	defer t.passed.open() // when the stop rules know the result
	r.closing.Go(t.Session.Close)
	if t.release(); t.Written() != job.Nothing {
		r.fleet.changed.Add(1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	t.result = &result
	if !result.Verdict.Good() && result.Class != verdict.Neither {
		r.ended = append(r.ended, rollout.Ended{Node: result.Node, Place: t.place, Verdict: string(result.Verdict), Failed: true})
		r.broken = r.fleet.Rollout.Stop(len(r.counted), r.ended)
	}
	select {
	case r.oneEnded <- struct{}{}:
	default:
	}
	if t.position > r.shown {
		r.fleet.emit(report.Record{Progress: &report.Progress{Time: result.Time, Node: result.Node, Verdict: result.Verdict, Text: result.Reason}})
	}
	for ; r.shown < len(r.nodes) && r.nodes[r.shown].result != nil; r.shown++ {
		r.nodes[r.shown].Log.Emit(report.Record{Result: r.nodes[r.shown].result})
	}
}
