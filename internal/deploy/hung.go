package deploy

import (
	"cmp"
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// offerToStopSwitch tells the operator of a rollback, before any wait, that an earlier switch is in the way and how to stop it.
func (w *Worker) offerToStopSwitch() {
	p := w.Record.Plan()
	if !p.Policy.IsUrgent || p.Rollback.ForcesUnlock() || !p.Lock.BehindOwnSwitch {
		return
	}
	force := advice.ForceRollback(advice.Case{Node: p.Node.Name, Call: w.tools.Call, Rollback: true})
	what := "an earlier deploy's switch is still running"
	if p.Host.Hold != nil && p.Host.Hold.IsGuard() {
		what = "an earlier deploy's guard is still at work"
	}
	w.Log.Line(report.Wait, cmp.Or(p.Host.SwitchJobsNote(), what))
	w.Log.Line(report.Wait, "if it hangs, press Ctrl-C and run: "+cmp.Or(force.Line, "rollback --force-unlock"))
}

// stopSwitch stops the earlier activation that is in the way of a rollback, and reports whether the rollback goes on.
func (l *lock) stopSwitch(ctx context.Context) bool {
	stopped, err := retry(ctx, l.Session, func() (string, error) { return activate.StopSwitches(ctx, l.Session.Remote, l.Record.Plan().ToRun()) })
	return l.Record.Add(record.SwitchStopped{What: stopped, Failure: l.Fail(ctx, err)})
}
