package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

// This file has the verbs that only visit hosts. Each returns one record for each node, in order.

const (
	// visitsAtOnce bounds how many hosts plan, status and facts ask at the same time.
	visitsAtOnce = 16
	// knocksAtOnce bounds how many hosts are asked at the same time whether they are online.
	knocksAtOnce = 64
)

// visit has ask visit the hosts side by side. It calls what that returns in list order when all visits have ended: only
// then is it known which node has a machine.
func visit[T any](nodes []*task, atOnce int, ask func(*task) func() T) []T {
	conclusions := iter.Mapper[*task, func() T]{MaxGoroutines: atOnce}.Map(nodes, func(t **task) func() T {
		defer (*t).release()
		defer (*t).Session.Close()
		return ask(*t)
	})
	all := make([]T, len(nodes))
	for i, conclude := range conclusions {
		all[i] = conclude()
	}
	return all
}

// Planning finds out what [Fleet.Run] would do with each node. It may begin while systems build, and ends with Finish or Abandon.
type Planning struct {
	fleet       *Fleet
	tasks       []*task
	options     deploy.PlanOptions
	approached  []*task
	approaching conc.WaitGroup
}

// StartPlan contacts no host.
func (f *Fleet) StartPlan(ctx context.Context, nodes []nodemap.Node, options deploy.PlanOptions) *Planning {
	return &Planning{fleet: f, tasks: f.tasks(ctx, nodes, cmp.Or(options.Goal, job.GoalSwitch)), options: options}
}

// Approach has the first nodes connect and probe while their systems build on this machine. Unlike a deploy, a plan
// visits all nodes that share an address, and decides between them afterwards.
func (p *Planning) Approach() {
	for _, t := range p.tasks[:min(len(p.tasks), visitsAtOnce)] {
		if p.fleet.foregone(t.job, nil, nil) == nil && t.job.BuildHost == "" && !t.job.Node.BuildsOnHost(t.job.Deploy) {
			p.approached = append(p.approached, t)
			p.approaching.Go(t.approach)
		}
	}
}

// WatchRefusals is [Run.WatchRefusals] for a plan.
func (p *Planning) WatchRefusals(stopBuilds func()) (end func()) {
	return p.fleet.watchRefusals(&p.approaching, p.tasks, p.approached, stopBuilds)
}

// Abandon ends a plan whose builds were stopped.
func (p *Planning) Abandon() {
	for _, t := range p.tasks {
		t.abandon()
		t.Session.Close()
	}
	p.approaching.Wait()
}

// Finish reports the plan of each node, once the builds have ended. buildErrors has the nodes that did not build.
func (p *Planning) Finish(ctx context.Context, buildErrors map[string]error) []report.Planned {
	defer p.approaching.Wait()
	all := p.fleet.foresee(ctx, p.tasks, buildErrors, p.options)
	p.fleet.foreseeOrder(ctx, p.tasks, all, false)
	for i := range all {
		if p.options.Goal == job.GoalTest {
			p.tasks[i].Planner().Aim(&all[i])
		}
		p.fleet.emit(report.Record{Planned: &all[i]})
	}
	return all
}

func (f *Fleet) foresee(ctx context.Context, tasks []*task, buildErrors map[string]error, options deploy.PlanOptions) []report.Planned {
	link(tasks)
	finished := f.meterPlan(tasks)
	return visit(tasks, visitsAtOnce, func(t *task) func() report.Planned {
		defer finished(t)
		if ctx.Err() != nil {
			t.abandon()
			t.Skip(record.HeldBack("the run was interrupted"))
		} else if end := f.foregone(t.job, buildErrors[t.job.Node.Name], nil); end != nil {
			t.abandon()
			t.Session.Withdraw() // its approach must not keep another node from the machine
			t.Skip(record.Foregone{Decision: end})
		}
		t.early.skipTo(ownTurn) // waits for an approach that is under way
		conclude := t.Planner().Foresee(ctx, options)
		return func() report.Planned {
			switch end := t.Record.End(); {
			case end != nil && end.Verdict == verdict.Skipped:
				t.foregone = end
				return conclude(nil)
			case end == nil || end.Verdict != verdict.EvalFailed && end.Verdict != verdict.BuildFailed:
				t.foregone = t.behindSkipped()
			}
			return conclude(t.foregone)
		}
	})
}

// meterPlan reports which hosts a plan still reads and compares. Call the result when a node is done.
func (f *Fleet) meterPlan(tasks []*task) (finished func(*task)) {
	var mu sync.Mutex
	left := nodeNames(tasks)
	show := func() { f.emit(report.Record{Progress: new(report.PlanProgress(left, len(tasks), time.Now()))}) }
	show()
	return func(t *task) {
		mu.Lock()
		defer mu.Unlock()
		left = slices.DeleteFunc(left, func(name string) bool { return name == t.job.Node.Name })
		show()
	}
}

// Status asks each node's host what it runs and boots.
func (f *Fleet) Status(ctx context.Context, nodes []nodemap.Node) []report.Status {
	all := visit(f.tasks(ctx, nodes, job.GoalVisit), visitsAtOnce, func(t *task) func() report.Status {
		if failure := f.unusable[t.job.Node.Name]; failure != nil {
			t.Skip(record.Failed{Failure: failure})
		}
		return t.Visit().Status(ctx)
	})
	for i := range all {
		f.emit(report.Record{Status: &all[i]})
	}
	return all
}

// Generations asks each node's host for the generations of its profiles.
func (f *Fleet) Generations(ctx context.Context, nodes []nodemap.Node) []report.Profiles {
	all := visit(f.tasks(ctx, nodes, job.GoalVisit), visitsAtOnce, func(t *task) func() report.Profiles { return t.Visit().Generations(ctx) })
	for i := range all {
		f.emit(report.Record{Generations: &all[i]})
	}
	return all
}

// History asks each node's host what it remembers, and makes the fleet's history of that.
func (f *Fleet) History(ctx context.Context, nodes []nodemap.Node) report.FleetHistory {
	var history report.FleetHistory
	var entries []timeline.Entry
	var freezes []timeline.FreezeEntry
	for _, told := range visit(f.tasks(ctx, nodes, job.GoalVisit), visitsAtOnce, func(t *task) func() deploy.History { return t.Visit().History(ctx) }) {
		history.Nodes = append(history.Nodes, told.Asked)
		entries = append(entries, told.Entries...)
		freezes = append(freezes, told.Freezes...)
	}
	history.Time = time.Now()
	history.Changes = timeline.WithFreezes(timeline.Changes(entries), freezes)
	if f.Checkout != nil {
		timeline.AddSubjects(history.Changes, f.Checkout.Subjects(ctx, timeline.Commits(history.Changes)))
	}
	f.emit(report.Record{History: &history})
	return history
}

// Diff compares two generations on each node's host. It emits no plan.
func (f *Fleet) Diff(ctx context.Context, nodes []nodemap.Node, from, to int) []report.Planned {
	return visit(f.tasks(ctx, nodes, job.GoalVisit), visitsAtOnce, func(t *task) func() report.Planned { return t.Visit().Diff(ctx, from, to) })
}

// Facts reads facts from each node's host.
func (f *Fleet) Facts(ctx context.Context, nodes []nodemap.Node, wanted func(nodemap.Node) []facts.Wanted) []report.Facts {
	all := visit(f.tasks(ctx, nodes, job.GoalVisit), visitsAtOnce, func(t *task) func() report.Facts { return t.Visit().Facts(ctx, wanted(t.job.Node)) })
	for i := range all {
		f.emit(report.Record{Facts: &all[i]})
	}
	return all
}

// Exec runs a command on each node, c.Parallel at a time. A command that fails does not stop the later ones.
func (f *Fleet) Exec(ctx context.Context, nodes []nodemap.Node, c deploy.Command) []report.Exec {
	prepare := func(t *task) { t.Visit().Prepare(c) }
	return inTurns(ctx, f, nodes, c.Parallel, prepare, func(t *task, began time.Time) report.Exec {
		e := t.Visit().Exec(ctx, c)
		e.Time, e.Seconds = time.Now(), time.Since(began).Seconds()
		t.Log.Emit(report.Record{Exec: &e})
		return e
	})
}

// GC cleans up each node's host, o.Parallel at a time. It emits no result.
func (f *Fleet) GC(ctx context.Context, nodes []nodemap.Node, o deploy.GCOptions) []report.Collected {
	if o.Preview {
		o.Parallel = max(o.Parallel, visitsAtOnce)
	}
	prepare := func(t *task) { t.Visit().PrepareGC() }
	return inTurns(ctx, f, nodes, o.Parallel, prepare, func(t *task, began time.Time) report.Collected {
		c := t.Visit().GC(ctx, o)
		c.Time, c.Seconds = time.Now(), time.Since(began).Seconds()
		return c
	})
}

// Freeze freezes the nodes' hosts side by side, or lifts their freezes.
func (f *Fleet) Freeze(ctx context.Context, nodes []nodemap.Node, o deploy.FreezeOptions) []report.Frozen {
	prepare := func(t *task) { t.Visit().PrepareFreeze() }
	all := inTurns(ctx, f, nodes, visitsAtOnce, prepare, func(t *task, began time.Time) report.Frozen {
		r := t.Visit().Freeze(ctx, o)
		r.Time, r.Seconds = time.Now(), time.Since(began).Seconds()
		return r
	})
	for i := range all {
		f.emit(report.Record{Frozen: &all[i]})
	}
	return all
}

// inTurns enters each node's host and calls act, for so many nodes at a time. Like a deploy it probes hosts before their turn,
// so that no host passes for another node's machine. When ctx ends, no further node starts.
func inTurns[T any](ctx context.Context, f *Fleet, nodes []nodemap.Node, parallel int, prepare func(*task), act func(t *task, began time.Time) T) []T {
	f.Rollout = rollout.Policy{Parallel: parallel}
	tasks, contacted := f.tasks(ctx, nodes, job.GoalVisit), map[string]string{}
	for _, t := range tasks {
		prepare(t)
		t.foregone = f.foregone(t.job, nil, contacted)
	}
	var probing conc.WaitGroup
	defer probing.Wait()
	f.probeAhead(&probing, slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.foregone != nil }))
	return visit(tasks, f.Rollout.AtOnce(), func(t *task) func() T {
		began := time.Now()
		t.begun.set()
		switch {
		case t.foregone != nil:
			t.Skip(record.Foregone{Decision: t.foregone})
		case ctx.Err() != nil:
			t.abandon()
			t.Skip(record.HeldBack("the run was interrupted"))
		default:
			f.enter(ctx, t, false)
		}
		result := act(t, began)
		return func() T { return result }
	})
}

// Offline has the nodes that a run skips, by name, with the error of their connection.
type Offline map[string]string

// FindOffline connects to the hosts that may be skipped, and does nothing there. The result is never nil.
func (f *Fleet) FindOffline(ctx context.Context, nodes []nodemap.Node) Offline {
	offline := Offline{}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return !n.MaySkip || f.foregone(f.job(n, f.Goal), nil, nil) != nil })
	if len(nodes) == 0 {
		return offline
	}
	began := time.Now()
	f.emit(report.Record{Progress: &report.Progress{Time: began, Phase: report.Connect, Begins: true, Text: "looking for offline hosts"}})
	failures := visit(f.tasks(ctx, nodes, job.GoalVisit), knocksAtOnce, func(t *task) func() *cause.Failure {
		failure := t.askApart(ctx, func(*session.Session) *cause.Failure { return nil })
		return func() *cause.Failure { return failure }
	})
	for i, failure := range failures {
		if failure != nil && failure.Class == cause.Offline && !failure.Interrupted {
			offline[nodes[i].Name] = failure.Text.Whole()
		}
	}
	f.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: report.Connect, OK: true, Seconds: time.Since(began).Seconds()}})
	return offline
}
