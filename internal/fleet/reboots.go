package fleet

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file keeps a change that has lost one host in a reboot from losing more.

// noteLoss follows each phase of a node. A retry knows from the reports that this system has lost a host which still doesn't answer.
func (r *Run) noteLoss(t *task) {
	end := t.Record.End()
	if end == nil {
		return
	}
	isLost := t.Record.Outcome().LostInReboot()
	if end.Verdict == verdict.Unreachable && t.job.RebootMode != nodemap.RebootNever && r.fleet.Lockout != nil {
		earlier := r.fleet.Lockout(t.job.Node.Name)
		isLost = earlier.Verdict != "" && earlier.Toplevel == t.job.Node.Toplevel.String()
	}
	if isLost {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.lost = cmp.Or(r.lost, t.job.Node.Name)
	}
}

// stopsReboot says why a node that is still to reboot doesn't begin a phase; empty if it does. It gets no boot entry either.
func (r *Run) stopsReboot(t *task, phase job.Phase) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	isExempt := r.fleet.Rollout.MaxFailures.Given || t.job.Rollback != nil
	if r.lost == "" || isExempt || t.Record.Plan().Reboot == "" || job.Reboot.Precedes(phase) {
		return ""
	}
	return "reboots have stopped because " + r.lost + " did not come back"
}
