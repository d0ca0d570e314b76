package fleet

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Preview makes a plan for the fleet's own goal, and binds its run to that plan, as a plan file would. A node that the plan
// shows as failing then fails without a second try, because nobody has agreed to its deploy. Preview emits no plan.
func (f *Fleet) Preview(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error) []report.Planned {
	tasks := f.tasks(ctx, nodes, f.Goal)
	all := f.foresee(ctx, tasks, buildErrors, deploy.PlanOptions{})
	if f.Rollback.NeedsSurvey() && f.survey(tasks, func(t *task) *record.Record { return t.Record }) {
		return f.Preview(ctx, nodes, buildErrors)
	}
	fates := f.foreseeOrder(ctx, tasks, all, true)
	if f.policy().WaitsForOtherNodes {
		f.foreseeStop(all)
	}
	f.Planned, f.foretold = make(map[string]report.Planned), make(map[string]*verdict.Decision)
	f.holds = map[string]*rollout.Hold{}
	if f.Offline == nil { // a host that the plan has seen is expected
		f.Offline = Offline{}
	}
	for i, t := range tasks {
		t.Planner().Aim(&all[i])
		f.Planned[all[i].Node] = all[i]
		if end := t.Record.End(); end != nil && !end.Verdict.Good() && end.Verdict.Row().Class != verdict.Neither {
			f.foretold[all[i].Node] = end
		} else if fate := fates[all[i].Node]; fate.IsHeld {
			f.foretold[all[i].Node] = record.New(t.job).Would(record.HeldBack(fate.Never))
			f.holds[all[i].Node] = fate.Hold
		}
	}
	return all
}

// foreseeStop corrects a plan whose failures break a stop rule before any host is changed, so that nobody is asked to agree to it.
func (f *Fleet) foreseeStop(all []report.Planned) {
	isLeftOut := func(n report.Planned) bool { return n.Verdict != "" && n.Verdict.Row().Class == verdict.Neither }
	changes := func(n report.Planned) bool {
		return n.Verdict == "" || n.Verdict == verdict.Updated || len(n.Actions) > 0
	}
	first := slices.IndexFunc(all, changes)
	var ended []rollout.Ended
	var failed []string
	for i, n := range all[:max(first, 0)] {
		if !n.Verdict.Good() && !isLeftOut(n) {
			place := len(slices.DeleteFunc(slices.Clone(all[:i]), isLeftOut))
			ended = append(ended, rollout.Ended{Node: n.Node, Place: i, Canary: f.failsAsCanary(n.Node, place, n.Verdict), Verdict: string(n.Verdict)})
			failed = append(failed, n.Node)
		}
	}
	rule := f.Rollout.Stop(len(slices.DeleteFunc(slices.Clone(all), isLeftOut)), ended)
	if rule == "" {
		return
	}
	for _, e := range ended {
		all[e.Place].Commands = append(all[e.Place].Commands, f.goOnWithout(all[e.Place].Verdict, failed)...)
	}
	for i, n := range all {
		if changes(n) {
			all[i] = record.WouldNotStart(n, rule)
		}
	}
}
