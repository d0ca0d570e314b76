package fleet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// takeStep deals with one step of the node.
func (d *deployment) takeStep(ctx context.Context, part steps.Part, step nodemap.Step) outcome {
	// An action that nobody foresaw can make a requirement due whose turn has passed.
	for _, earlier := range d.due(part) {
		if earlier.Name == step.Name {
			break
		}
		if earlier.Acts() || d.takenStep(earlier.Name) != nil {
			continue
		}
		if o := d.takeStep(ctx, part, earlier); o.end != nil {
			return o
		}
	}
	taken := steps.Taken{Name: step.Name, Module: step.Module, Part: part, State: steps.Failed}
	err := d.attempt(ctx, part, step, &taken)
	if err != nil {
		taken.Saw = err.Error()
	}
	d.stepping.taken = append(d.stepping.taken, taken)
	if err != nil {
		return d.stepFailed(ctx, part, step, err)
	}
	if part == steps.After && d.untaken() != "" && (d.reboots() || !d.boots() || taken.Changed && d.work() == steps.Nothing) {
		// The next step may return the host to its pool. After the last one, the review asks the same.
		if _, gone := d.lookAfter(ctx, fmt.Sprintf("the step %q succeeded", step.Name)); gone != nil {
			return outcome{end: gone}
		}
		if taken.Changed {
			if why := d.lockedOut(ctx); why != "" {
				return end(verdict.NoLogin, why)
			}
		}
	}
	detail := step.Name + ": " + string(taken.State)
	if taken.State == steps.Holds && step.Acts() {
		detail += " already"
	}
	if taken.Saw != "" {
		detail += ": " + taken.Saw
	}
	return outcome{detail: detail}
}

// attempt takes a step. Without an error its end was seen, and its check holds if it has one. taken says what
// was done, as soon as it is begun.
func (d *deployment) attempt(ctx context.Context, part steps.Part, step nodemap.Step, taken *steps.Taken) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	d.stepping.copied = true
	if err := d.look(ctx); err != nil { // questions whose programs the copy has brought
		return err
	}
	seen := d.stepping.seen[step.Name]
	if step.When != nil {
		switch {
		case seen.Guard == nil:
			return fmt.Errorf("nobody has asked for its guard (when %s)", steps.DescribeCheck(*step.When))
		case seen.Guard.Err != nil:
			return fmt.Errorf("when %w", seen.Guard.Err)
		case !seen.Guard.Holds:
			taken.State, taken.Saw = steps.Skipped, "when "+steps.DescribeCheck(*step.When)+" does not hold"
			return nil
		}
	}
	if part == steps.After || step.Acts() {
		if err := d.watch(ctx, part); err != nil {
			return err
		}
	}
	checked := steps.Checked(step)
	if checked {
		answer, err := d.answerNow(ctx, part, step, seen.Check)
		switch {
		case err != nil:
			return err
		case answer.Err != nil:
			return answer.Err
		case answer.Holds:
			taken.State = steps.Holds
			return nil
		case !step.Acts():
			return fmt.Errorf("does not hold%s%s", within(step), prefixed(": ", answer.Saw))
		case step.Always: // it may have held a moment ago, and its action makes later steps due
			seen.Check = &answer
			d.stepping.seen[step.Name] = seen
		}
	}
	if !d.remote.Alive() {
		if err := d.reconnect(ctx); err != nil {
			return err
		}
	}
	taken.Changed = true
	name := step.Name
	if step.Why != "" {
		name += " (" + step.Why + ")"
	}
	d.progress(phaseOf(part), name+prefixed(": ", steps.DescribeAction(step)), false)
	d.fleet.acted.Add(1)
	output := d.stepOutput(phaseOf(part), step)
	err := d.actor().Do(ctx, step, output)
	output.Flush()
	d.fleet.acted.Add(1)
	if d.stepping.ceded = action.Disturbed(err); d.stepping.ceded {
		taken.Changed = false
	}
	if err != nil {
		return err
	}
	if checked {
		answer, err := d.await(ctx, part, step)
		switch {
		case err != nil:
			return fmt.Errorf("reading its check after the action: %w", err)
		case answer.Err != nil:
			return fmt.Errorf("reading its check after the action: %w", answer.Err)
		case !answer.Holds:
			return fmt.Errorf("the action succeeded, but the check still does not hold%s%s", within(step), prefixed(": ", answer.Saw))
		}
	}
	taken.State = steps.Done
	return nil
}

// answerNow reads the checks of a step, unless an earlier answer still counts. A requirement has time to hold;
// an action need not wait for that.
func (d *deployment) answerNow(ctx context.Context, part steps.Part, step nodemap.Step, earlier *steps.Answer) (steps.Answer, error) {
	// Nobody may call a host healthy because it was so a while ago.
	fresh := part == steps.Before || time.Since(d.stepping.read[step.Name].at) <= freshAnswer
	switch {
	case earlier != nil && fresh && d.counts(step.Name) && (earlier.Holds || step.Acts()):
		return *earlier, nil
	case !step.Acts():
		return d.await(ctx, part, step)
	}
	checks, err := d.checksOf(ctx, step)
	if err != nil {
		return steps.Answer{Err: err}, nil
	}
	answers, err := d.ask(ctx, checks)
	if err != nil {
		return steps.Answer{}, err
	}
	return d.forced(step, together(answers)), nil
}

func within(step nodemap.Step) string {
	if step.Within == 0 {
		return ""
	}
	return fmt.Sprintf(" within %v", time.Duration(step.Within))
}

func prefixed(by, text string) string {
	if text == "" {
		return ""
	}
	return by + text
}

// stepFailed is how the deploy ends because of a step.
func (d *deployment) stepFailed(ctx context.Context, part steps.Part, step nodemap.Step, err error) outcome {
	why := fmt.Sprintf("the step %q: %v", step.Name, err)
	interrupted := ctx.Err() != nil
	if interrupted {
		why = fmt.Sprintf("interrupted at the step %q", step.Name)
	}
	var now host.Host
	var gone *verdict.Decision
	switch {
	case interrupted:
	case part == steps.After:
		now, gone = d.lookAfter(ctx, why)
	case remote.IsLost(err):
		_, gone = d.lookFor(ctx, d.host.Running, "its old system", why)
	}
	if gone != nil {
		return outcome{end: gone}
	}
	switch {
	case part == steps.Before && interrupted:
		return end(verdict.NotStarted, why)
	case part == steps.Before && d.stepping.ceded:
		return end(verdict.Locked, why)
	case part == steps.Before:
		return end(verdict.BeforeFailed, why)
	case d.reboots():
		return end(verdict.Degraded, why+"; the host had rebooted into the wanted system, which it boots")
	case step.GoBack && !interrupted && !d.stepping.ceded:
		return d.sendBack(ctx, now, why)
	}
	return end(verdict.AfterFailed, why)
}

// lookAfter reads the host after a step that followed the activation. The host may have rebooted meanwhile, into
// its old system: then, or if it doesn't answer, the deploy ends.
func (d *deployment) lookAfter(ctx context.Context, why string) (now host.Host, end *verdict.Decision) {
	return d.lookFor(ctx, d.toRunNow(), "the wanted system", why)
}

// lookFor reads a host that should run this system, which name describes. Otherwise the deploy ends.
func (d *deployment) lookFor(ctx context.Context, system, name, why string) (now host.Host, end *verdict.Decision) {
	ctx = context.WithoutCancel(ctx)
	now, err := d.reread(ctx, reading(probe.Observe(d.node.Toplevel.String())))
	if err != nil {
		return now, &verdict.Decision{Verdict: verdict.Unknown, Reason: why + "; the host ran " + name + " when it was last seen"}
	}
	return now, d.found(now, system, why)
}

// found keeps a new reading of a host that should run this system. Otherwise the deploy ends.
func (d *deployment) found(now host.Host, system, why string) *verdict.Decision {
	before := cmp.Or(d.after, &d.host)
	d.after = &now
	switch {
	case now.Running == system:
		return nil
	case now.BootID != before.BootID:
		return &verdict.Decision{Verdict: verdict.Rebooted, Reason: why + "; meanwhile the host has rebooted, and it runs " + orUnreadable(now.Running)}
	}
	return &verdict.Decision{Verdict: verdict.Superseded, Reason: why + "; meanwhile somebody has switched the host to " + orUnreadable(now.Running)}
}

// oldSystem is what the host returns to if a step fails: the system that ran before this run or, if an
// earlier run has activated the wanted one, what the host still boots. It is empty if there is none.
func (d *deployment) oldSystem() string {
	wanted := d.toRun()
	if d.host.Running != wanted {
		return d.host.Running
	}
	if d.host.Profile != d.node.Toplevel.String() {
		return d.host.Profile
	}
	return ""
}

// sendBack activates the old system again, because a step has failed on the new one. now is the host after that.
func (d *deployment) sendBack(ctx context.Context, now host.Host, why string) outcome {
	wanted, old := d.toRun(), d.oldSystem()
	if old == "" {
		return end(verdict.AfterFailed, why+"; there is no old system to go back to")
	}
	// It is the way out of a failure, so an interrupt doesn't end it.
	ctx = context.WithoutCancel(ctx)
	d.progress(report.After, why+": going back to the old system", false)
	notes := d.secretsGoBack(ctx, old)
	r := d.runOf(activate.Test)
	r.ID, r.Toplevel, r.Running, r.BootID = activate.NewID(time.Now()), old, wanted, now.BootID
	r.Settle, r.Limit, r.NoCheck = d.settings().SettleTime(), d.switchLimit(), true
	r.FreshBaseline, r.Retracts = !verdict.Unproven(now), true
	o, err := d.supervise(ctx, report.After, r, nil)
	before := now
	before.Running = old
	if d.beforeSwitch != nil {
		before.FailedUnits = d.beforeSwitch.FailedUnits
	}
	returned := verdict.Returned{Wanted: wanted, Before: before, Why: why, Switch: o.Switch, After: o.Host, Seen: o.Seen, Damage: verdict.DamageOf(o.Host)}
	decision := verdict.Return(returned)
	explainUnknown(ctx, &decision, err)
	switch decision.Verdict {
	case verdict.RolledBack:
		decision.Verdict = verdict.WentBack
		if !returned.Proves() {
			decision.Notes = append(decision.Notes, "the old system has not been seen to work either, so a deploy of it activates it again")
		} else if err := activate.Accept(ctx, d.remote, r); err != nil {
			decision.Notes = append(decision.Notes, "the next deploy activates again, because the host did not take note that it went back well: "+err.Error())
		}
	case verdict.NoLogin:
		decision.Verdict = verdict.AfterFailed
	}
	return outcome{notes: append(notes, reconnectsDuring(o)...), end: &decision}
}
