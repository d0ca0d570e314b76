package deploy

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file finds out what a return to an earlier system does to data, for results and for status.

// downgradesOf compares the systems of some returns. It makes no new connection.
func (w *Worker) downgradesOf(ctx context.Context, returns upgrades.Returns, asksHost bool) upgrades.Downgrades {
	if w.tools.Nodes == nil || len(returns.Moves()) == 0 {
		return upgrades.Downgrades{}
	}
	asksHost = asksHost && w.Session.Alive()
	services, err := w.readServices(ctx, upgrades.SystemsOf(returns.Moves()), returns.Moves(), reading{limit: historyLimit, asksHost: asksHost, copied: true})
	switch {
	case err == nil:
		found := returns.Downgrades(services)
		if asksHost {
			found.Losses = w.lossesOf(ctx, returns.ByRollback, w.Record.HasFailed())
		}
		return found
	case asksHost || len(returns.Made) > 0:
		return upgrades.Downgrades{Failure: err}
	}
	return upgrades.Downgrades{}
}

// lossesOf returns the dangers that would refuse a rollback.
func (w *Worker) lossesOf(ctx context.Context, rollback []upgrades.Move, undoesFailure bool) []danger.Danger {
	how := quickSearch(rollbackDangerLimit)
	if undoesFailure && len(rollback) > 0 {
		how.lastGood = rollback[0].To
	}
	return slices.DeleteFunc(w.inspect(ctx, rollback, how).Dangers, func(d danger.Danger) bool { return !d.StopsRollback })
}

// findDowngrades adds to the record of an ended deploy what its returns downgrade. A healthy deploy doesn't wait for its host to
// tell unless it is a test, and neither does one that has lost it.
func (w *Worker) findDowngrades(ctx context.Context) {
	v := w.Record.End().Verdict
	asksHost := v != verdict.Unknown && (!v.Good() || w.job.Goal == job.GoalTest)
	found := w.downgradesOf(ctx, w.Record.Outcome().Returns(), asksHost)
	plan := w.Record.Plan()
	if v.Good() && plan.Comparison.BringsMajorUpgrade() && plan.Policy.MayBeUndone && len(w.tools.Nodes) > 1 { // if another node fails, we offer to undo this deploy too
		found.Losses = w.lossesOf(ctx, upgrades.MovesTo(plan.Host.Running, w.Record.Last().Running), false)
	}
	w.Record.Add(record.Downgrades(found))
}

// keepUpgrade makes the boot entry of a failed or interrupted deploy if that is safe, and if a reboot would otherwise downgrade a service,
// or return it to the folder from which its data has moved.
func (w *Worker) keepUpgrade(ctx context.Context) {
	if ctx.Err() != nil {
		w.Record.Add(record.Cancelled{})
	}
	ctx = context.WithoutCancel(ctx)
	outcome := w.Record.Outcome()
	if outcome.MayLeaveUpgrade() {
		w.leaveUpgrade(ctx)
	}
	if outcome.EntryObstacle() != "" {
		return
	}
	w.recordMoves(ctx)
	rebootDowngrades := len(w.downgradesOf(ctx, upgrades.Returns{ByReboot: outcome.Returns().ByReboot}, true).ByReboot) > 0
	if !rebootDowngrades && len(w.Record.Moves().LeftByReboot()) == 0 {
		return
	}
	obstacle := w.whyNeeded(ctx, w.Record.Plan().ToRun(), outcome.BrokenUnits())
	if obstacle == "" { // a step or a late crash may have locked us out since the last test login
		if failure := w.Login(ctx); failure != nil {
			obstacle = "the test login failed: " + failure.Text.Public()
		}
	}
	if obstacle != "" {
		w.Record.Add(record.EntryWithheld(obstacle))
		return
	}
	w.system.KeepUpgrade(ctx)
}

// leaveUpgrade asks the host to keep an activation that we can no longer follow, if its rollback would undo a major upgrade or a move.
func (w *Worker) leaveUpgrade(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	major := w.majorUpgrades(ctx)
	if len(major) == 0 && len(w.Record.Moves().Made()) == 0 {
		return
	}
	err := w.system.LeaveUpgrade(ctx)
	w.Note("the host may not have heard that it should keep the upgrade", err)
	if err == nil {
		w.Record.Add(record.UpgradeLeft(major))
	}
}

// leaveLimit bounds that request, because people also press Ctrl-C when the connection hangs.
const leaveLimit = 10 * time.Second

// guardMayKeepUpgrade reports whether the guard should do the same for a deployer that is killed, and so can't ask for it.
func (w *Worker) guardMayKeepUpgrade(ctx context.Context) bool {
	plan := w.Record.Plan()
	if !plan.CanHaveGuard() || !w.Record.Outcome().MayKeepUpgrade() {
		return false
	}
	return len(w.Record.Moves().Made()) > 0 || (plan.Comparison.BringsMajorUpgrade() && len(w.majorUpgrades(ctx)) > 0)
}

// majorUpgrades are those that a rollback of the activation would undo. There are none if the systems can't be read.
func (w *Worker) majorUpgrades(ctx context.Context) (major []upgrade.Upgrade) {
	plan := w.Record.Plan()
	returns := upgrades.Returns{ByRollback: upgrades.MovesTo(plan.Host.Running, plan.ToRun())}
	if w.tools.Nodes == nil || len(returns.Moves()) == 0 {
		return nil
	}
	how := reading{limit: historyLimit, asksHost: w.Session.Alive(), copied: true}
	services, err := w.readServices(ctx, upgrades.SystemsOf(returns.Moves()), returns.Moves(), how)
	if err != nil {
		return nil
	}
	for _, u := range returns.Downgrades(services).ByRollback {
		if u.Major && !u.Reversed().IsLower() {
			major = append(major, u.Reversed())
		}
	}
	return major
}

// whyNeeded says why a system with these broken units must not be the boot default; empty if it can do without them.
func (w *Worker) whyNeeded(ctx context.Context, toplevel string, broken []string) string {
	if len(broken) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, historyLimit)
	defer cancel()
	systems, err := w.readSystems(ctx, thoroughly(true), toplevel)
	if err != nil {
		w.Note("reading the new system's units", err)
		return "the system's units could not be read"
	}
	if needed := danger.Of(systems[toplevel]).Needed(broken); len(needed) > 0 {
		return "the boot, the network or the login may need " + report.Some(needed)
	}
	return ""
}
