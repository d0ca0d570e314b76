package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file shows in a plan when each node would get its turn, and which ones rollout.maxUnavailable would hold back.

// foreseeOrder adds the turns to the plans, and returns the fates of the nodes that would change. The plans of held nodes keep the
// hosts' states, so that a saved plan can be applied once the replicas have recovered. bindsRun says that a run follows which
// leaves those nodes out from the start.
func (f *Fleet) foreseeOrder(ctx context.Context, tasks []*task, all []report.Planned, bindsRun bool) map[string]rollout.Fate {
	if ctx.Err() != nil {
		return nil
	}
	counted := slices.DeleteFunc(slices.Clone(tasks), (*task).leftOut)
	forecast := rollout.Forecast{
		Policy: f.Rollout, GoesOnAfterFailures: !f.policy().WaitsForOtherNodes,
		Nodes: lists.Map(counted, func(t *task) rollout.Expected { return expected(t, all[t.position]) }),
		FailsAsCanary: func(n rollout.Expected, place int) bool {
			return f.failsAsCanary(n.Name, place, verdict.Verdict(n.Failure))
		},
	}
	forecast.Stop = func(failures []rollout.Ended) string { return f.stopRule(len(forecast.Nodes), failures) }
	changers := lists.Filter(counted, func(t *task) bool { return expected(t, all[t.position]).NeedsRoom })
	if f.Replicas != nil && len(changers) > 0 {
		forecast.Budget = f.Replicas.Budget
		forecast.Replicas = f.readReplicas(ctx, tasks, nodeNames(changers))
	}
	fates := forecast.Play()
	isHeld := func(n rollout.Expected) bool { return fates[n.Name].IsHeld }
	for bindsRun && slices.ContainsFunc(forecast.Nodes, isHeld) { // without them, the waves are cut elsewhere
		forecast.Nodes = slices.DeleteFunc(forecast.Nodes, isHeld)
		maps.Copy(fates, forecast.Play())
	}
	f.warnOfReplicas(changers, all, forecast, fates)
	for i := range all {
		if fate, changes := fates[all[i].Node]; changes {
			f.showFate(&all[i], fate)
		}
	}
	return fates
}

// expected describes a node's plan for the forecast.
func expected(t *task, plan report.Planned) rollout.Expected {
	n := rollout.Expected{Name: plan.Node, Awaits: nodeNames(t.awaits), IsUnbuilt: plan.Unbuildable()}
	switch plan.Verdict {
	case "":
		n.Effect = rollout.Switches
	case verdict.Updated:
		n.Effect = rollout.Updates
	case verdict.Unchanged:
	default:
		n.Failure = string(plan.Verdict)
	}
	n.NeedsRoom = n.Effect != rollout.NoEffect && t.Record.Plan().NeedsRoom()
	n.Revives = n.Failure == "" && t.revives()
	return n
}

// readReplicas reads the peers of the named nodes for a plan.
func (f *Fleet) readReplicas(ctx context.Context, tasks []*task, names []string) (replicas []rollout.Replica) {
	l := f.newLedger(tasks)
	defer l.close()
	l.mayCopy = false
	l.decide(ctx, names, changing, freshness{since: time.Now()}, func(all []rollout.Replica) { replicas = all })
	return replicas
}

// warnOfReplicas names the health checks that the plan could not ask, and the deploys that have to succeed before a node has room.
func (f *Fleet) warnOfReplicas(changers []*task, all []report.Planned, forecast rollout.Forecast, fates map[string]rollout.Fate) {
	if !f.policy().ReadsReplicas {
		return
	}
	// A replica that changes gets the programs of its checks with its own copy.
	staying, isChanger := slices.Clone(forecast.Replicas), lists.Set(nodeNames(changers))
	for i, replica := range staying {
		staying[i].Changing = isChanger[replica.Name]
	}
	for _, t := range changers {
		plan := &all[t.position]
		plan.Warnings = plan.Warnings.Add(forecast.Budget.BlindSpots(plan.Node, staying)...)
		if obstacles := forecast.Budget.Obstacles(plan.Node, forecast.Replicas); obstacles != nil && !fates[plan.Node].IsHeld {
			plan.Warnings = plan.Warnings.Add("it is held back until a deploy makes room: " + obstacles.String())
		}
	}
}

// showFate gives a plan its turn, or makes it a refusal.
func (f *Fleet) showFate(plan *report.Planned, fate rollout.Fate) {
	if !fate.IsHeld {
		plan.Turn = &fate.Turn
		return
	}
	plan.Verdict, plan.Meaning = verdict.NotStarted, verdict.NotStarted.Row().Meaning
	plan.Reason, plan.Actions = message.Of(fate.Never), []verdict.Action{}
	if fate.Hold != nil {
		advised := f.Call.ForHeldBack(plan.Node, *fate.Hold)
		plan.Next, plan.Commands = advised.Next, advised.Commands
	}
}
