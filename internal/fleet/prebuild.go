package fleet

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Unbuilt names the nodes that pass a plan, and whose hosts have yet to build something.
func (f *Fleet) Unbuilt(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error) (unbuilt []string) {
	buildsOnHost := func(n nodemap.Node) bool { return n.BuildsOnHost(f.Deploy) && f.elsewhere[n.Name] == nil }
	if !slices.ContainsFunc(nodes, buildsOnHost) {
		return nil
	}
	// Only a plan of all nodes shows whether a machine belongs to another one.
	for i, planned := range f.foresee(ctx, f.tasks(ctx, nodes, job.GoalSwitch), buildErrors, deploy.PlanOptions{}) {
		if buildsOnHost(nodes[i]) && slices.Contains(planned.Actions, verdict.ActCopy) {
			unbuilt = append(unbuilt, planned.Node)
		}
	}
	return unbuilt
}

// BuildForPlan runs the goal push for the unbuilt nodes, whose hosts build their own systems. An earlier preview no
// longer binds the fleet. In the next plan, a node whose push has failed has that failure.
func (f *Fleet) BuildForPlan(ctx context.Context, nodes []nodemap.Node, unbuilt []string, how closure.Build) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return !slices.Contains(unbuilt, n.Name) })
	push := &Fleet{
		Options: job.Options{Goal: job.GoalPush, Deploy: f.Deploy, Limits: f.Limits, NoCheck: f.NoCheck, NoSteps: f.NoSteps, NoSecrets: true},
		Rules:   f.Rules, Identities: f.Identities, Offline: Offline{},
		Rollout: rollout.Policy{Parallel: visitsAtOnce}, Emit: f.emitSupply,
		Tools: deploy.Tools{Copier: f.Copier, BuildThere: &how, Local: f.Local, Vault: f.Vault, Checkout: f.Checkout, Nodes: f.Tools.Nodes, Call: f.Call},
	}
	run := push.Start(ctx, nodes)
	run.Deploy(ctx, nil)
	f.Planned = nil
	f.foretold = make(map[string]*verdict.Decision)
	for _, t := range run.nodes {
		if !t.result.Verdict.Good() {
			f.foretold[t.job.Node.Name] = t.Record.End()
		}
	}
}

// emitSupply passes on the records about copies and builds. The others would look like those of a deploy.
func (f *Fleet) emitSupply(r report.Record) {
	supplies := func(phase report.PhaseName) bool { return phase == report.Copy || phase == report.Build }
	if (r.Progress != nil && supplies(r.Progress.Phase)) || (r.Phase != nil && supplies(r.Phase.Name)) {
		f.emit(r)
	}
}
