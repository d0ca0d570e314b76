package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
)

// outlastInterrupt deals with an interrupt that would cost the host its upgrade, and returns a context that it doesn't end.
func (w *Worker) outlastInterrupt(ctx context.Context) context.Context {
	patient := context.WithoutCancel(ctx)
	if ctx.Err() != nil {
		w.Record.Add(record.Cancelled{})
	}
	if w.Record.Outcome().MayLeaveUpgrade() {
		w.leaveUpgrade(patient)
	}
	return patient
}

// leaveLimit is short, because people also press Ctrl-C when the connection hangs.
const leaveLimit = 10 * time.Second

// leaveUpgrade asks the host to keep an activation that we can no longer follow, if its rollback would undo a major upgrade.
func (w *Worker) leaveUpgrade(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	plan := w.Record.Plan()
	undone := w.downgradesOf(ctx, job.Returns{ByRollback: job.MovesTo(plan.Host.Running, plan.ToRun())}, true).ByRollback
	var major []upgrade.Upgrade
	for _, u := range undone {
		if u.Major && !u.Reversed().IsLower() {
			major = append(major, u.Reversed())
		}
	}
	if len(major) == 0 {
		return
	}
	err := w.system.LeaveUpgrade(ctx)
	w.Note("the host may not have heard that it should keep the upgrade", err)
	if err == nil {
		w.Record.Add(record.UpgradeLeft(upgrade.List(major)))
	}
}
