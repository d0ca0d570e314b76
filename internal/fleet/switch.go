package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func (d *deployment) dryActivate(ctx context.Context) outcome {
	if ctx.Err() != nil {
		return end(verdict.NotStarted, "interrupted before the dry run; the host was not changed")
	}
	r := d.runOf(activate.DryActivate)
	// It changes nothing, so it may be stopped on every host.
	if r.Limit = d.switchLimit(); r.Limit == 0 {
		r.Limit = ContainerSwitchLimit
	}
	o, err := d.supervise(ctx, report.DryActivate, r, nil)
	decision := verdict.DryRun(o.Switch, o.Seen)
	explainUnknown(ctx, &decision, err)
	return outcome{notes: reconnectsDuring(o), end: &decision}
}

func (d *deployment) activate(ctx context.Context) (ended outcome) {
	broken := d.brokenBySecrets()
	if !d.needs(verdict.ActActivate) {
		if len(broken) > 0 {
			return outcome{end: &verdict.Decision{Verdict: verdict.Degraded, Reason: "still fails with the secrets of an earlier deploy: " + strings.Join(broken, ", "), Units: broken}}
		}
		return outcome{detail: "nothing to activate"}
	}
	if ctx.Err() != nil {
		return end(verdict.NotStarted, "interrupted before the switch; the host was not changed")
	}
	before := d.host
	unproven := verdict.Unproven(d.host)
	if unproven {
		before.FailedUnits = d.host.Unproven.FailedBefore
	}
	r := d.runOf(activate.Test)
	r.FreshBaseline = !unproven
	r.Settle = d.settings().SettleTime()
	r.Limit = d.switchLimit()
	if r.Old = verdict.Refuge(d.host, d.toRun()); r.Old != "" && !d.isHere() {
		r.Confirm = d.settings().ConfirmTime()
		if d.keptSecrets() {
			r.Restore = d.placing.set.RestoreScript(d.remote, r.Old)
		}
		r.Window += r.Confirm // nobody may reach the host until it is on its way back
	}
	// A step, the review or, in lockstep, a stop rule may keep the node from its boot entry.
	d.accepts = d.resumed == nil && d.takes(report.Finalize) && !d.takes(report.After) && !d.reviewDue() && d.fleet.Rollout.Chosen() != rollout.Lockstep
	if r.Entry, r.Generation = d.accepts && !d.secretsDue(), d.host.ChosenGeneration; r.Entry {
		defer func() {
			if ended.end != nil && d.remote.Alive() {
				_ = activate.Dismiss(ctx, d.remote, r)
			}
		}()
	}
	var notes []string
	if other := d.host.ActiveRun(string(activate.Test), d.toRun()); other != nil {
		// Somebody else's deploy of the same system: its result is as good as ours.
		r.ID, r.Attach, r.Confirm = other.ID, true, 0
		notes = append(notes, "another deploy of this system was under way (run "+other.ID+"), so this one followed it")
	}
	if r.Confirm > 0 { // A deployer that is killed can't say this later, and a log keeps the first text of a meter.
		d.meter(report.Switch, fmt.Sprintf("activating; then it goes back in %v unless we log in", r.Confirm))
	}
	d.beforeSwitchHere()
	login := d.newLogin(ctx, r)
	defer login.close()
	o, err := d.supervise(ctx, report.Switch, r, login.begin)
	notes = append(notes, reconnectsDuring(o)...)
	if d.lacks(o) {
		return outcome{notes: notes, lacks: true}
	}
	// A way back that looks cut off may not have decided anything; the fresh login finds that out.
	if back := o.Host.WayBack(r.ID); o.Seen && r.Confirm > 0 && back.GoesBack() && back.State != "cut" {
		decision := d.goesBack(ctx, r, before, fmt.Sprintf("no fresh login reached the host within %v of the activation", r.Confirm))
		return outcome{notes: notes, end: &decision}
	}
	if o.Seen && o.Host.Unproven != nil {
		// The host noted these right before the switch.
		before.FailedUnits = o.Host.Unproven.FailedBefore
	}
	before.FailedUnits = slices.DeleteFunc(slices.Clone(before.FailedUnits), func(unit string) bool { return slices.Contains(broken, unit) })
	decision := verdict.Activation(verdict.Activated{
		Wanted: d.toRun(), Before: before, Switch: o.Switch, After: o.Host, Seen: o.Seen, Ignore: d.node.Ignores, Damage: verdict.DamageOf(o.Host),
		TakenBack: d.takenBack(o.Host),
	})
	explainUnknown(ctx, &decision, err)
	if decision.Verdict == verdict.Unknown && !o.Seen && unconfirmed(r, d.host) != "" && !login.confirmed() {
		decision.Reason += unconfirmed(r, d.host)
	}
	if decision.Verdict == verdict.Degraded && d.fleet.AcceptDegraded {
		notes = append(notes, "accepted: "+decision.Reason)
		decision.Verdict, decision.Reason = verdict.Switched, ""
	}
	if o.Seen && o.Switch.NotScheduled == "" {
		decision = d.confirm(ctx, r, o, before, decision, login)
	}
	if decision.Verdict != verdict.Switched {
		decision.Log = logOf(r, o)
		if where := verdict.RebootNote(before, d.toRun()); where != "" {
			decision.Notes = append(decision.Notes, where)
		}
		return outcome{notes: notes, end: &decision}
	}
	if !d.accepts {
		if err := activate.Accept(ctx, d.remote, r); err != nil {
			decision.Notes = append(decision.Notes, "the next deploy activates again, because the host did not take note that this activation went well: "+err.Error())
		}
	}
	d.beforeSwitch = &before
	notes = append(append(notes, decision.Notes...), d.rebootNote(o.Host)...)
	return outcome{detail: d.activated(), notes: notes}
}

// logOf is the log of a run that has ended; empty if the host has none, as after a reboot.
func logOf(r activate.Run, o activate.Outcome) string {
	if !o.Switch.Ended || o.Host.BootID != r.BootID {
		return ""
	}
	return r.Log()
}

// lacks reports whether a run did not start because the host has lost the closure, for the first time.
// In a rollback the host has named the system, so a copy would give it whatever it likes of the deployer's store.
func (d *deployment) lacks(o activate.Outcome) bool {
	first := o.Switch.Collected && !d.suppliedAgain && d.fleet.Rollback == nil
	d.suppliedAgain = d.suppliedAgain || first
	return first
}

// confirm makes sure that a changed host still lets a fresh login in, and tells the host so if it
// waits for that.
func (d *deployment) confirm(ctx context.Context, r activate.Run, o activate.Outcome, before host.Host, decision verdict.Decision, login *freshLogin) verdict.Decision {
	// A host that has rebooted let this connection in since, and its fresh login would prove
	// nothing about the activation. Its way back is gone, too.
	if rebooted := o.Host.BootID != r.BootID; rebooted || r.Confirm == 0 && o.Host.Running != d.toRun() && pendingReturn(o.Host) == "" {
		return decision
	}
	d.meter(report.Switch, "trying a new login")
	if r.Confirm > 0 && !login.endsWithin(usualLogin) {
		d.progress(report.Switch, fmt.Sprintf("no new login yet; trying for up to %v, then the host goes back", r.Confirm), false)
	}
	answer, err := login.wait()
	// A failed login doesn't hide how the switch itself ended.
	judged := ""
	if decision.Reason != "" {
		judged = "; before that: " + decision.Reason
	}
	switch {
	case err == nil && (answer == activate.TakenBack || r.Attach && answer == activate.GoesBack):
		return verdict.Decision{Verdict: verdict.Superseded, Reason: "nobody confirmed an earlier deploy in time, so it takes the host back to its old system" + judged, Notes: decision.Notes}
	case err == nil && answer == activate.GoesBack:
		err = fmt.Errorf("a fresh login reached the host only after the %v that it waits for one", r.Confirm)
	case err == nil:
		return decision
	case ctx.Err() != nil:
		return verdict.Decision{Verdict: verdict.Unknown, Reason: "interrupted before a fresh login succeeded" + judged + unconfirmed(r, o.Host)}
	case r.Confirm == 0:
		var exit *remote.ExitError
		if errors.As(err, &exit) { // somebody answered, but on another boot
			if _, end := d.lookAfter(ctx, err.Error()+judged); end != nil && end.Verdict != verdict.Unknown {
				return *end
			}
		}
		return verdict.Decision{Verdict: verdict.NoLogin, Reason: err.Error() + judged + pendingReturn(o.Host), Notes: decision.Notes}
	}
	returned := d.goesBack(ctx, r, before, err.Error()+judged)
	if returned.Verdict == verdict.Switched {
		// A login has confirmed the system, but its answer was lost, or it was somebody else's.
		if why := d.loginFails(ctx); why != "" {
			return verdict.Decision{Verdict: verdict.NoLogin, Reason: why + judged + "; an earlier login has confirmed the new system, so the host does not go back", Notes: decision.Notes}
		}
		return decision
	}
	returned.Notes = append(decision.Notes, returned.Notes...)
	return returned
}

// goesBack follows a host that returns to its old system, and judges it by the record that the host
// keeps of that. The verdict is Switched if a login confirmed the new system after all.
func (d *deployment) goesBack(ctx context.Context, r activate.Run, before host.Host, why string) verdict.Decision {
	d.progress(report.Switch, why+": waiting for the host to go back to its old system", false)
	sink, flush := d.sink(report.Switch)
	o, err := d.remember(activate.Return(ctx, d.remote, r, sink))
	flush()
	if o.Seen {
		if back := o.Host.WayBack(r.ID); back != nil && back.State == "confirmed" && o.Host.Running == d.toRun() {
			return verdict.Decision{Verdict: verdict.Switched}
		}
	}
	before.Running = r.Old
	decision := verdict.Return(verdict.Returned{
		Wanted: d.toRun(), Before: before, Why: why, Switch: o.Switch, After: o.Host, Seen: o.Seen,
	})
	explainUnknown(ctx, &decision, err)
	return decision
}

// takenBack reports whether the host has returned to an old system since the probe because nobody
// confirmed another deploy.
func (d *deployment) takenBack(h host.Host) bool {
	for _, r := range h.Runs {
		if earlier := d.host.WayBack(r.ID); r.GoesBack() && r.System == h.Running && earlier != nil && !earlier.GoesBack() {
			return true
		}
	}
	return false
}

// unconfirmed says what a host does when this deploy leaves it without a fresh login.
func unconfirmed(r activate.Run, h host.Host) string {
	if r.Confirm == 0 {
		return pendingReturn(h)
	}
	return fmt.Sprintf("; without a new login the host goes back to its old system %v after the activation has ended: to keep the new one, run the same command again", r.Confirm)
}

// pendingReturn says that the host may still return to an old system for an earlier deploy.
func pendingReturn(h host.Host) string {
	for _, r := range h.Runs {
		if r.State == "waiting" {
			return "; an earlier deploy (run " + r.ID + ") takes the host back to " + r.System + " unless a deploy confirms the new system in time"
		}
	}
	return ""
}

func (d *deployment) finalize(ctx context.Context) outcome {
	before := d.host
	if d.after != nil {
		before = *d.after
	}
	if ctx.Err() != nil {
		if !d.activates() {
			return end(verdict.NotStarted, "interrupted before the boot entry was made; the host was not changed")
		}
		return end(verdict.Unfinalized, "interrupted before the boot entry was made")
	}
	r := d.runOf(activate.Boot)
	r.Running = before.Running
	r.Deadline = d.fleet.Limits.Finalize
	r.Generation = d.host.ChosenGeneration
	r.Accepts = d.accepts
	o, err := d.supervise(ctx, report.Finalize, r, nil)
	if d.lacks(o) {
		return outcome{lacks: true}
	}
	decision := verdict.Finalization(d.node.Toplevel.String(), before, o.ProfileError, o.Switch, o.Host, o.Seen)
	explainUnknown(ctx, &decision, err)
	notes := append(reconnectsDuring(o), decision.Notes...)
	if decision.Verdict != verdict.Switched {
		decision.Log = logOf(r, o)
		return outcome{notes: notes, end: &decision}
	}
	detail := fmt.Sprintf("boots generation %d", o.Host.Generation)
	if r.InstallBootloader {
		detail, d.maintained = "installed the boot loader; "+detail, true
	}
	late := verdict.Late(before.FailedUnits, o.Host, d.node.Ignores)
	if d.finishesSteps() && d.staysUp() && d.reviewDue() { // as next in a rollback
		d.reviewing.late = late
	} else if d.beforeSwitch != nil && o.Host.UnitsUnread != "" {
		why := "the units could not be listed: " + o.Host.UnitsUnread
		return outcome{detail: detail, notes: notes, end: d.endLate(ctx, r, verdict.Decision{Verdict: verdict.Unknown, Reason: why})}
	} else if len(late) > 0 {
		why := "failed after the activation: " + strings.Join(late, ", ")
		if d.beforeSwitch != nil && !d.fleet.AcceptDegraded {
			return outcome{detail: detail, notes: notes, end: d.endLate(ctx, r, verdict.Decision{Verdict: verdict.Degraded, Reason: why, Units: late})}
		}
		notes = append(notes, why)
	}
	return outcome{detail: detail, notes: notes}
}

// endLate ends a deploy whose units have failed, or may have, while its boot entry was made. The next
// deploy must not take them for old failures.
func (d *deployment) endLate(ctx context.Context, r activate.Run, decision verdict.Decision) *verdict.Decision {
	r.Toplevel, r.Old = d.toRun(), d.beforeSwitch.Running
	decision.Reason += "; the boot entry was made before that"
	if err := activate.Doubt(ctx, d.remote, r, d.beforeSwitch.FailedUnits); err != nil {
		decision.Notes = []string{"the next deploy takes failed units for old failures, because the host did not take note of them: " + err.Error()}
	}
	return &decision
}

// switchLimit is how long an activation may run; 0 means no limit. A machine has none, because
// a person can look at it. A container has one, because its manager may stop it half-way otherwise.
func (d *deployment) switchLimit() time.Duration {
	if limit := d.settings().SwitchLimit(); limit != 0 || d.host.Container == "" {
		return limit
	}
	return ContainerSwitchLimit
}

func (d *deployment) runOf(action activate.Action) activate.Run {
	toplevel := d.toRun()
	if action == activate.Boot {
		toplevel = d.node.Toplevel.String()
	}
	return activate.Run{
		Stamp: d.stamp(), Rollback: d.fleet.Rollback != nil,
		Base: d.node.Toplevel.String(), InstallBootloader: d.fleet.InstallBootloader,
		ID: d.runID, Action: action, Toplevel: toplevel, BootID: d.host.BootID, Running: d.host.Running,
		Attempts: d.fleet.Limits.LockAttempts, Interval: d.fleet.Limits.LockInterval,
		Silence: d.fleet.Limits.Silence, Window: d.fleet.Limits.Reconnect, NoCheck: d.fleet.NoCheck,
	}
}

// supervise runs r. steady, if not nil, is the sink's.
func (d *deployment) supervise(ctx context.Context, phase report.PhaseName, r activate.Run, steady func()) (activate.Outcome, error) {
	sink, flush := d.sink(phase)
	sink.Steady = steady
	sink.Settling = func() { d.meter(phase, "waiting until the services are steady") }
	o, err := d.remember(activate.Supervise(ctx, d.remote, r, sink))
	flush()
	return o, err
}

// remember keeps the host as it was after a run.
func (d *deployment) remember(o activate.Outcome, err error) (activate.Outcome, error) {
	if o.Seen {
		d.after = &o.Host
	}
	return o, err
}

// sink passes on what a run says. flush passes on a last line without an end.
func (d *deployment) sink(phase report.PhaseName) (sink activate.Sink, flush func()) {
	log := d.lines(phase, true)
	return activate.Sink{Log: log, Progress: func(text string) { d.progress(phase, text, false) }, Waiting: func(jobs []string, since time.Duration) {
		what := "the switch goes on, but systemd has no job running"
		if len(jobs) > 0 {
			what = "systemd is still busy with: " + strings.Join(jobs, ", ")
		}
		d.meter(phase, fmt.Sprintf("%s (%v)", what, since))
	}}, log.Flush
}

// explainUnknown adds to the verdict Unknown why nobody saw the end.
func explainUnknown(ctx context.Context, decision *verdict.Decision, err error) {
	if decision.Verdict != verdict.Unknown || err == nil {
		return
	}
	if ctx.Err() != nil {
		decision.Reason = "interrupted; deploy-ssh left the switch running; " + decision.Reason
		return
	}
	decision.Reason += "\n" + err.Error()
}

func reconnectsDuring(o activate.Outcome) []string {
	if o.Reconnects == 0 {
		return nil
	}
	return []string{"the connection was lost during the switch and made again" + times(o.Reconnects)}
}
