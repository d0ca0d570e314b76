package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// retarget reports whether a reading is about another system than the rollback's target. The next one is then about the target.
func (w *Worker) retarget(h host.Host) bool {
	target := w.Record.Plan().TargetToProbe(h, time.Now())
	if target != "" {
		w.system.Examine = target
	}
	return target != ""
}

// leavesSystemOut changes the job if a reading shows that only profiles go back. The host must then be read again.
func (w *Worker) leavesSystemOut(h host.Host) bool {
	p := w.Record.Plan()
	j, changes := p.OnlyProfiles(w.job, h)
	if changes {
		w.Record.Restart(j)
		w.Record.Add(record.Overlapping(p.OtherRollbacks))
		w.equip(j)
	}
	return changes
}

// JoinRollbacks tells a node before its turn about rollbacks that are at work on other hosts, by their starts. They may
// have finished with this host already. The node then chooses its target again.
func (w *Worker) JoinRollbacks(ctx context.Context, others []time.Time) {
	w.contain(func() {
		w.Record.Add(record.Overlapping(others))
		h := w.Record.Plan().Host
		if w.Record.Answered() && w.Record.End() == nil && (w.leavesSystemOut(h) || w.retarget(h)) {
			w.run(ctx, job.Probe, w.probe)
		}
	})
}

// noteRollbacks has the host remember what later runs must know about rollbacks, where no activation has recorded that.
func (w *Worker) noteRollbacks(ctx context.Context) {
	if purpose := w.Record.Outcome().Kept(); purpose != "" && w.system != nil {
		w.system.RecordKept(ctx, purpose)
	}
	if w.Record.End().Verdict.Good() && w.job.Goal.ChangesHosts() {
		w.profiles.RecordKept(ctx)
	}
	if id := w.Record.Outcome().SettledLockOut(); id != "" && w.system != nil {
		w.system.ForgetLockOut(ctx, id)
	}
}
