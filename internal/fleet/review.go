package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// reviewing is what a deploy needs to judge the host after its last step. An earlier step is not judged, because a
// later one may repair what it has broken.
type reviewing struct {
	// part is the last one that was watched; empty if none was.
	part steps.Part
	// began is when the steps began that nothing has judged yet, and failing are the units that were failed before the part.
	began    time.Time
	failing  []string
	baseline verdict.Baseline
	// late are the units that the run of the boot entry has seen fail, if that came first. They may run again by now.
	late []string
	// passed and harmed say how the review has ended; neither is set if it saw nothing.
	passed, harmed bool
}

// started reports whether this run has activated or booted the system, and judged the units after that.
func (d *deployment) started() bool { return d.beforeSwitch != nil || d.beforeReboot != nil }

// watch updates the baseline before the first step of a part.
func (d *deployment) watch(ctx context.Context, part steps.Part) error {
	r := &d.reviewing
	if r.part == part {
		return nil
	}
	if r.part == "" || d.started() {
		r.began = time.Now()
	}
	var now host.Host
	if d.started() {
		now, r.baseline.BootID = *d.after, d.after.BootID
	} else {
		var err error
		if now, err = d.failuresNow(ctx); err != nil {
			return err
		}
		r.baseline.BootID = cmp.Or(r.baseline.BootID, d.host.BootID)
	}
	old := now.FailedUnits
	switch {
	case r.part != "":
		old = r.baseline.Failed
	case len(d.host.OpenSteps) > 0:
		old = d.host.FailedBeforeSteps
	}
	r.part, r.failing, r.baseline.Failed = part, now.FailedUnits, verdict.StillFailed(old, now)
	if len(r.baseline.Failed) == len(old) {
		return nil
	}
	return d.retry(ctx, func() error { return d.actor().Remember(ctx) })
}

// recentProbe is how long a probe serves as the baseline of the steps. A unit that fails meanwhile counts against them.
const recentProbe = 10 * time.Second

// failuresNow reads the failed units, unless no step has acted since a recent probe that found all of them well.
func (d *deployment) failuresNow(ctx context.Context) (host.Host, error) {
	well := len(d.host.FailedUnits)+len(d.host.Restarting) == 0 && d.host.UnitsUnread == ""
	if well && d.reviewing.part == "" && !d.lost && time.Since(d.triedAt) <= recentProbe {
		return d.host, nil
	}
	return d.reread(ctx, remote.Script{Doing: "reading the host's units", Text: probe.Failures, Timeout: 2 * time.Minute})
}

// readSteady reads the host when the services of the system are steady.
func (d *deployment) readSteady(ctx context.Context, system string) (host.Host, error) {
	settle := d.settings().SettleTime()
	text := probe.ObserveSteady(system, settle, time.Since(cmp.Or(d.reviewing.began, time.Now())))
	script := remote.Script{Doing: "reading the host's units", Text: text, Timeout: 2*time.Minute + settle}
	return d.reread(ctx, script)
}

// finishesSteps reports whether the deploy can finish steps, also those that the map no longer has.
func (d *deployment) finishesSteps() bool { return !d.fleet.NoSteps && d.makesRun() }

// reviewsEarly reports whether the review comes before the boot entry, and reviewsLate whether it doesn't. No failed unit
// may leave the system that a rollback rejects as the one that boots.
func (d *deployment) reviewsEarly() bool { return !d.reviewsLate() }
func (d *deployment) reviewsLate() bool  { return d.reboots() || d.fleet.Rollback != nil }

// reviewDue reports whether steps have acted or taken time since the host was last judged.
func (d *deployment) reviewDue() bool {
	r := d.reviewing
	return !r.passed && (len(d.open()) > 0 || d.worked() && r.part != "" || r.part == steps.After && d.work() != steps.Nothing)
}

// review judges the host after the last step.
func (d *deployment) review(ctx context.Context) outcome {
	const why = "all steps succeeded"
	d.meter(report.Review, "waiting until the services are steady")
	var now host.Host
	err := d.watch(ctx, steps.After)
	if err == nil {
		now, err = d.readSteady(ctx, d.node.Toplevel.String())
	}
	if err == nil {
		if gone := d.found(now, d.toRunNow(), why); gone != nil {
			return outcome{end: gone}
		}
		if why := d.lockedOut(ctx); why != "" {
			return end(verdict.NoLogin, why)
		}
	}
	switch {
	case ctx.Err() != nil:
		return end(verdict.Unknown, "interrupted before deploy-ssh saw the host work after the steps")
	case err != nil:
		return end(verdict.Unknown, why+"; "+err.Error()+"; the host ran the wanted system when it was last seen")
	}
	now.FailedUnits = slices.Compact(slices.Sorted(slices.Values(slices.Concat(now.FailedUnits, d.reviewing.late))))
	notes := verdict.Repaired(d.reviewing.failing, now)
	switch harm := verdict.DuringSteps(d.reviewing.baseline, now, d.node.Ignores); {
	case harm == nil:
	case harm.Verdict == verdict.Degraded && d.fleet.AcceptDegraded:
		notes = append(notes, "accepted: "+harm.Reason)
	default:
		if len(harm.Units) > 0 && len(d.host.OpenSteps) > 0 {
			notes = append(notes, "an earlier deploy has left steps open, so each failure since then counts")
		}
		if boots, _ := now.Boots(d.node.Toplevel.String()); boots {
			harm.Reason += "; the host boots this system"
		}
		d.reviewing.harmed = true
		return outcome{notes: notes, end: harm}
	}
	d.reviewing.passed = true
	return outcome{notes: notes}
}

// lockedOut says why nobody can log in any more after a step that has acted on the host since the last fresh login.
// Such a step can restart sshd or change the network.
func (d *deployment) lockedOut(ctx context.Context) string {
	if !slices.ContainsFunc(d.stepping.taken, func(t steps.Taken) bool {
		step, _ := d.stepNamed(t.Name)
		return (t.Part == steps.After || !d.started()) && t.Changed && step.Get == nil && !step.OnDeployer()
	}) {
		return ""
	}
	return prefixed("after the steps: ", d.loginFails(ctx))
}
