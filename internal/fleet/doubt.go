package fleet

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// doubt has the host remember a deploy that has failed although the wanted system runs. Usually the missing boot entry
// tells the next deploy so. After a reboot, or where no entry was to be made, that one would find the host as wanted.
func (d *deployment) doubt(ctx context.Context, decision verdict.Decision) verdict.Decision {
	if decision.Verdict.Good() || d.after == nil || d.stepping.ceded {
		return decision
	}
	now, wanted := *d.after, d.node.Toplevel.String()
	boots, _ := now.Boots(wanted)
	r := activate.Run{Toplevel: now.Running}
	var failedBefore []string
	switch {
	case d.reviewing.harmed && len(d.open()) > 0:
		// The open steps tell it. Another activation would fail before the steps that can repair the host.
		return decision
	case d.beforeReboot != nil && (now.Running == wanted || now.Running == d.toRun()):
		// No switch leads back across a reboot. This also keeps a specialisation that is still to be activated.
		r.Old, failedBefore = d.toRun(), activate.BootBaseline(*d.beforeReboot)
	case d.reviewing.harmed && d.work() != steps.Nothing:
		r.Old, failedBefore = verdict.LastGood(d.host, d.toRun()), d.reviewing.baseline.Failed
	case d.beforeSwitch != nil && now.Running == d.toRun() && len(d.open()) == 0 && (d.reviewDue() || d.untaken() != "") && (boots || !d.boots()):
		r.Old, failedBefore = verdict.LastGood(*d.beforeSwitch, ""), d.beforeSwitch.FailedUnits
	default:
		return decision
	}
	if err := d.onHost(ctx, func() error { return activate.Doubt(ctx, d.remote, r, failedBefore) }); err != nil {
		decision.Notes = append(decision.Notes, "the next deploy may find the host as wanted, because it did not take note of this failure: "+err.Error())
	}
	return decision
}
