package fleet

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gives the nodes that rollout.maxUnavailable keeps from starting their advice.

// explainHold notes why one of the stuck nodes doesn't start, also for the replicas in its way that wait for it in turn.
func (r *Run) explainHold(t *task, obstacles rollout.Obstacles, stuck []*task) {
	named := func(name string) *task {
		return r.nodes[slices.IndexFunc(r.nodes, func(other *task) bool { return other.job.Node.Name == name })]
	}
	changes := func(name string) bool {
		return named(name).foregone == nil && (r.lockstep() || r.mayRepair(named(name))) // a lockstep has no early probes
	}
	t.hold = new(r.ledger.budget.Hold(obstacles, nodeNames(stuck), r.ledger.known(), changes))
	for _, name := range t.hold.Repairs {
		named(name).hold = t.hold
	}
}

// mayRepair reports whether the early probe shows that a node will change its host, or start failed units again.
func (r *Run) mayRepair(t *task) bool {
	repairs := r.needsRoom(t)
	t.whileWaiting(func() { repairs = repairs || t.revives() })
	return repairs
}

// revives reports whether the deploy starts failed units again, even if its host is up to date.
func (t *task) revives() bool {
	p := t.Record.Plan()
	isRefused := p.End != nil && !p.End.Verdict.Good()
	isUsable := t.Record.Answered() && !isRefused && !p.Freeze.IsFrozen
	return isUsable && (p.WatchToRevive() != nil || len(p.Assessment.Stranded) > 0)
}

// adviseHeldBack replaces the general advice for a node that has not started, which is to run again.
func (r *Run) adviseHeldBack(t *task, result *report.Result) {
	var advised advice.Advice
	switch {
	case result.Verdict != verdict.NotStarted:
		return
	case t.isSpared:
		advised = r.fleet.Call.ForLastReplica(result.Node, record.RollbackByName(t.Record.Plan())...)
	case t.hold != nil:
		advised = r.fleet.Call.ForHeldBack(result.Node, *t.hold)
	default:
		return
	}
	result.Next, result.Commands = advised.Next, advised.Commands
}
