package fleet

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// This file has what a rollback of several hosts does differently from a deploy.

// targetWait is how long a rollback waits for the next host to show its target. A slower host shows it in its turn.
const targetWait = 5 * time.Second

// ShowTargets reads the hosts of a rollback, and says where each one goes before any is changed. Call it before [Run.Deploy].
// It does nothing for other verbs and after a plan has been shown, and says nothing about a single host.
func (r *Run) ShowTargets(ctx context.Context) {
	surveys := r.fleet.Rollback.NeedsSurvey()
	if r.fleet.Rollback == nil || r.fleet.Planned != nil || (len(r.counted) < 2 && !surveys) {
		return
	}
	nodes := slices.DeleteFunc(slices.Clone(r.counted), func(t *task) bool { return t.foregone != nil || t.second() })
	read := r.readTargets(ctx, nodes, surveys)
	if surveys { // the first node with an address has claimed its machine by now
		nodes = slices.DeleteFunc(slices.Clone(r.counted), func(t *task) bool { return t.foregone != nil })
		maps.Copy(read, r.readTargets(ctx, slices.DeleteFunc(slices.Clone(nodes), func(t *task) bool { return !t.second() }), true))
	}
	if ctx.Err() != nil {
		return
	}
	if surveys {
		r.fleet.survey(r.counted, func(t *task) *record.Record { return cmp.Or(read[t], t.Worker).Record })
	}
	var others []time.Time
	for _, w := range read {
		if started := w.Record.Plan().Rollbacks.Joined(); !started.IsZero() {
			others = append(others, started)
		}
	}
	sideBySide(slices.Collect(maps.Keys(read)), probesAhead, func(t *task) {
		t.JoinRollbacks(ctx, others)
		if read[t] != t.Worker {
			read[t].JoinRollbacks(ctx, others)
		}
	})
	for _, t := range nodes {
		if text := describeTarget(read[t]); text != "" && len(r.counted) > 1 {
			r.fleet.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Node: t.job.Node.Name, Phase: report.Probe, Text: text}})
		}
	}
}

// survey decides which hosts go back, and says so. It reports whether that outdates any plan.
func (f *Fleet) survey(nodes []*task, recordOf func(*task) *record.Record) bool {
	var plans []rollback.Plan
	var unread []nodemap.Node
	for _, t := range nodes {
		r := recordOf(t)
		end := r.End()
		switch {
		case end != nil && end.Verdict == verdict.Skipped:
		case !r.Answered() || (end != nil && end.Verdict == verdict.WrongHost):
			unread = append(unread, t.job.Node)
		default:
			plans = append(plans, r.Plan().Rollbacks)
		}
	}
	say := func(line string) {
		f.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: report.Probe, OK: true, Detail: line}})
	}
	if f.Rollback.ToCommit() {
		say(f.Rollback.FindCommit(plans, f.RecordsOfOthers))
		return true
	}
	f.Rollback.Decision = f.Rollback.Survey(plans, unread)
	for _, line := range f.Rollback.Announce(f.Call.Naming) {
		say(line)
	}
	return slices.ContainsFunc(plans, func(p rollback.Plan) bool { return p.DependsOnSurvey() || p.ChoosesParts() })
}

// Records returns what the nodes' hosts remember of commits. It leaves out those that it can't read.
func (f *Fleet) Records(ctx context.Context, nodes []nodemap.Node) (all []tocommit.Records) {
	tasks := f.tasks(ctx, nodes, job.GoalVisit)
	visit(tasks, visitsAtOnce, func(t *task) func() report.Profiles { return t.Visit().Generations(ctx) })
	for _, t := range tasks {
		if t.Record.Answered() && t.Record.End() == nil {
			all = append(all, tocommit.OfHost(t.job.Node.Name, t.Record.Plan().Host)...)
		}
	}
	return all
}

// Consult reads the hosts of [rollback.Request.Bystanders], and returns the nodes that it could not read.
func (f *Fleet) Consult(ctx context.Context, nodes []nodemap.Node) (unread []string) {
	tasks := f.tasks(ctx, nodes, job.GoalVisit)
	usable := slices.DeleteFunc(slices.Clone(tasks), func(t *task) bool { return t.Session.Identity == nil })
	visit(usable, visitsAtOnce, func(t *task) func() report.Profiles { return t.Visit().Generations(ctx) })
	for _, t := range tasks {
		if t.Record.Answered() && t.Record.End() == nil {
			f.Rollback.Bystanders = append(f.Rollback.Bystanders, t.Record.Plan().Rollbacks)
		} else {
			unread = append(unread, t.job.Node.Name)
		}
	}
	return unread
}

// readTargets returns the workers that have probed the nodes' hosts in time. With awaitAll, it waits until every probe has ended.
func (r *Run) readTargets(ctx context.Context, nodes []*task, awaitAll bool) map[*task]*deploy.Worker {
	type answer struct {
		node   *task
		worker *deploy.Worker
	}
	answers := make(chan answer, len(nodes))
	r.closing.Go(func() {
		sideBySide(nodes, probesAhead, func(t *task) { answers <- answer{t, r.probeForTarget(t)} })
	})
	read := map[*task]*deploy.Worker{}
	for range nodes {
		var timeout <-chan time.Time
		if !awaitAll {
			timeout = time.After(targetWait)
		}
		select {
		case a := <-answers:
			read[a.node] = a.worker
		case <-timeout:
			return read
		case <-ctx.Done():
			return read
		}
	}
	return read
}

// probeForTarget makes the node's early probe. A lockstep has none, so there a second worker reads the host.
func (r *Run) probeForTarget(t *task) *deploy.Worker {
	if !r.lockstep() {
		r.fleet.probe(t)
		return t.Worker
	}
	w := deploy.New(t.job, t.Session.Another(), &r.fleet.Tools, nil, func(report.Record) {})
	w.Ahead(t.lifetime)
	r.closing.Go(func() {
		<-t.begun.done
		w.Session.Close()
	})
	return w
}

func describeTarget(w *deploy.Worker) string {
	if w == nil {
		return "has not answered yet"
	}
	switch p := w.Record.Plan(); {
	case w.Record.End() != nil:
		return "its target is unknown (" + string(w.Record.End().Verdict) + ")"
	case p.Takes(job.Wait):
		return "will wait for another deploy, and choose its target then"
	case p.Rollbacks.DependsOnSurvey():
		return "" // such hosts are named together
	case p.End != nil && !p.End.Verdict.Good():
		return "will be left alone: " + p.End.Reason.FirstLine().Whole()
	case p.Rollbacks.Describe() == "":
		return "will stay as it is"
	case p.IsUpToDate && p.Secrets.Restores:
		return "will keep its system, and get back " + p.Secrets.DescribeOld()
	case p.IsUpToDate:
		return "will stay on " + p.Rollbacks.Describe()
	case !p.Goal.ChangesHosts():
		return "would roll back to " + p.Rollbacks.Describe()
	default:
		return "will roll back to " + p.Rollbacks.Describe()
	}
}

// stopRule names the rule that the failures so far have broken; empty if there is none. The map's rules are meant for deploys.
// In a rollback they only count the hosts that it has changed, so that a dead host keeps no other on a bad system.
func (f *Fleet) stopRule(total int, failures []rollout.Ended) string {
	policy, back := f.Rollout, f.Rollback
	if back == nil {
		return policy.Stop(total, failures)
	}
	changed := slices.DeleteFunc(slices.Clone(failures), func(e rollout.Ended) bool {
		return verdict.Verdict(e.Verdict).Row().HostChanged == verdict.No
	})
	var flags rollout.Policy
	if back.CanaryGiven {
		flags.Canary = policy.Canary
	}
	if back.MaxFailuresGiven {
		flags.MaxFailures = policy.MaxFailures
	}
	return cmp.Or(policy.Stop(total, changed), flags.Stop(total, failures))
}
