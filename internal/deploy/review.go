package deploy

import (
	"cmp"
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// watch notes the host before a step, unless an activation or the boot entry after one will judge what the step leaves.
func (d *deployment) watch(part steps.Part) {
	judged := d.beforeSwitch != nil && d.boots() && !d.reboots()
	if d.stepping.watched == nil && !judged && (part == steps.After || d.work() == steps.Nothing) {
		before := *cmp.Or(d.after, &d.host)
		d.stepping.watched = &before
	}
}

// review ends a good deploy by comparing the host with what [deployment.watch] has noted. It waits for the last
// step, which may repair what an earlier one has broken.
func (d *deployment) review(ctx context.Context, decision verdict.Decision) verdict.Decision {
	if !decision.Verdict.Good() || decision.Verdict == verdict.Unchanged || d.stepping.watched == nil {
		return decision
	}
	now, end := d.lookAfter(ctx, "all steps succeeded")
	if end != nil {
		end.Notes = decision.Notes
		return *end
	}
	harm := verdict.DuringSteps(*d.stepping.watched, now, d.node.Ignores)
	switch {
	case harm == nil:
	case harm.Verdict == verdict.Degraded && d.fleet.AcceptDegraded:
		decision.Notes = append(decision.Notes, "accepted: "+harm.Reason)
	default:
		d.stepping.harmed, harm.Notes = true, decision.Notes
		return *harm
	}
	return decision
}
