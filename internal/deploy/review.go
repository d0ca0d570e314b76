package deploy

import (
	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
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

// reviewDue reports whether the last step is done and the host may have changed since [deployment.watch]. An earlier
// step is not judged, because a later one may repair what it has broken.
func (d *deployment) reviewDue() bool {
	return d.stepping.watched != nil && d.untaken() == "" && (d.worked() || d.work() != steps.Nothing)
}

// review compares the host after the last step with what [deployment.watch] has noted.
func (d *deployment) review(now host.Host) outcome {
	harm := verdict.DuringSteps(*d.stepping.watched, now, d.node.Ignores)
	switch {
	case harm == nil:
		return outcome{}
	case harm.Verdict == verdict.Degraded && d.fleet.AcceptDegraded:
		return outcome{notes: []string{"accepted: " + harm.Reason}}
	}
	if boots, _ := now.Boots(d.node.Toplevel.String()); boots {
		harm.Reason += "; the host boots this system"
	}
	d.stepping.harmed = true
	return outcome{end: harm}
}
