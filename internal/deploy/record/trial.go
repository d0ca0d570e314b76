package record

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events of a trial boot. Those that it shares with other reboots are in boot.go.

// TrialCleared is the removal of what the trial boot of an earlier deploy has left.
type TrialCleared struct{ Failure *cause.Failure }

func (e TrialCleared) assess(r *Record) finding {
	if e.Failure != nil { // its timer may still reboot the host
		return Failed(e).assess(r)
	}
	return Note("cleaned up after the trial boot of an earlier deploy").assess(r)
}

// TrialUnprepared is why the host has not got the files of its trial boot.
type TrialUnprepared struct{ Failure *cause.Failure }

func (e TrialUnprepared) assess(r *Record) finding {
	if e.Failure.Interrupted {
		return r.notRebooted("interrupted before the reboot")
	}
	return r.notRebooted(e.Failure.Text).because(cause.TrialUnprepared)
}

// notRebooted ends a deploy whose reboot did not begin. Before a trial boot, the boot entry has not been made either.
func (r *Record) notRebooted(why string) finding {
	if r.plan.Trial.On {
		return ends(verdict.Unfinalized, why)
	}
	return ends(verdict.NotRebooted, why)
}

// FallbackSet is the run that makes the booted system the default before a trial boot.
type FallbackSet struct{ Run }

func (e FallbackSet) assess(r *Record) finding {
	t, f := r.plan.Trial, e.finding()
	d := e.explain(verdict.Finalization(t.Fallback, r.Last(), e.ProfileError, e.Switch, e.Host, e.Seen))
	if d.Verdict == verdict.Switched && e.Host.BootID == r.Last().BootID {
		return f
	}
	const doing = "the trial boot did not begin, because the host's booted system could not be made its default"
	switch d.Verdict {
	case verdict.Switched, verdict.Rebooted:
		d = verdict.Decision{Verdict: verdict.Rebooted, Reason: "the host rebooted before its trial boot was ready"}
	case verdict.Unknown:
		d = verdict.Decision{Verdict: verdict.Unknown, Reason: "the trial boot did not begin, and deploy-ssh could not read which system the host boots"}
	case verdict.Unfinalized:
		d = verdict.Decision{Verdict: verdict.Unfinalized, Reason: doing + ": " + d.Reason, Log: e.Log, Cause: cause.Cause{Kind: cause.TrialUnprepared}}
	}
	f.end = &d
	return f
}

// trialNote tells an operator whose deploy has not succeeded that it has changed the default to an older system.
func (r Outcome) trialNote() []string {
	if !happened[FallbackSet](r.Record) || r.Last().Profile != r.plan.Trial.Fallback || r.plan.Host.Profile == r.plan.Trial.Fallback {
		return nil
	}
	return []string{"for the trial boot, deploy-ssh set the host to boot " + r.plan.Trial.FallbackName() + ", because its default was not known to boot"}
}

// TrialClaimed is the end of the timer with which a host would leave its trial boot.
type TrialClaimed struct{ Failure *cause.Failure }

func (e TrialClaimed) assess(*Record) finding {
	if e.Failure == nil {
		return finding{}
	}
	return ends(verdict.Unknown, "the new system has booted, but the host may still reboot into its old one: "+e.Failure.Text).because(cause.TrialUnclaimed)
}

// OnTrial reports whether the host runs the system of its trial boot, which is not the default yet.
func (r System) OnTrial() bool {
	booted, ok := last[Booted](r.Record)
	return ok && r.plan.Trial.On && booted.Host.Booted == r.plan.ToBoot() && !r.took(job.LateFinalize)
}

// leftTrial reports whether the host has come back from its trial boot with another system.
func (r System) leftTrial() bool {
	booted, ok := last[Booted](r.Record)
	return ok && r.plan.Trial.On && booted.Host.Booted != r.plan.ToBoot()
}

// rebootsBack reports whether the failure that has just ended the phases calls for a reboot out of the trial boot. These are
// the failures that roll back a switch.
func (r Outcome) rebootsBack() bool {
	p, end := r.plan, r.End()
	if end == nil || !r.System().OnTrial() || r.Last().BootID != r.System().trialBootID() {
		return false
	}
	switch e := r.ender().(type) {
	case LoggedIn:
		return r.Phase().Profile == "" // rolling back the profile is enough
	case Stepped:
		return e.asksForTheWayBack(r.Record)
	case Rebooted, Activated, Restarted, Reviewed:
		return p.GoesBack() && slices.Contains([]verdict.Verdict{verdict.ActivationFailed, verdict.Partial, verdict.Degraded}, end.Verdict)
	}
	return false
}

// AfterNewSecrets names the test login that follows the restart of units with new secrets.
const AfterNewSecrets = "units restarted with new secrets"

// SecretsLockedOut reports whether the deploy has just ended because that login failed.
func (r Outcome) SecretsLockedOut() bool {
	login, _ := r.ender().(LoggedIn)
	return login.After == AfterNewSecrets
}

func (r System) trialBootID() string {
	booted, _ := last[Booted](r.Record)
	return booted.Host.BootID
}

// TrialAbandoned is a reboot out of a trial boot that we have asked for and not seen to its end.
type TrialAbandoned struct {
	// Because is the failure that called for it.
	Because verdict.Decision
	// Refused is why the host did not reboot. Without that, Failure is why the wait for it ended.
	Refused, Failure *cause.Failure
}

func (e TrialAbandoned) assess(*Record) finding {
	if e.Refused != nil {
		e.Because.Reason += "\nthe host could not reboot into its old system: " + e.Refused.Text
		return finding{end: &e.Because}
	}
	return ends(verdict.Unknown, e.Because.Reason+"\ndeploy-ssh tried to reboot the host into its old system, and has not seen it come back: "+e.Failure.Text)
}

// TrialFailed follows the [Booted] of a host that has come back from its trial boot with another system.
type TrialFailed struct {
	// Because is the failure for which we have rebooted the host. Without one, the host has returned by itself: Boot is what it
	// knows about that, and Answered what we saw of it meanwhile.
	Because  *verdict.Decision
	Boot     verdict.FailedBoot
	Answered string
	// Unplaced is why the host has not got its secrets again.
	Unplaced *cause.Failure
}

func (e TrialFailed) assess(r *Record) (f finding) {
	p, now := r.plan, r.Last()
	booted, _ := last[Booted](r)
	d := verdict.Decision{Verdict: verdict.RolledBack, Reason: e.Boot.Reason(e.Answered), Cause: cause.Cause{Kind: cause.TrialFailed}}
	if e.Boot.Journal {
		d.Cause.Kind = cause.TrialFailedWithJournal
	}
	if e.Because != nil {
		d = verdict.Decision{Verdict: verdict.WentBack, Reason: e.Because.Reason, Units: e.Because.Units, Cause: cause.Cause{Kind: sentBackBy(*e.Because)}}
	}
	trouble := verdict.TroubleAfterTrial(booted.Before, now, r.System().ignores(now))
	if e.Unplaced != nil {
		trouble, f.marks = "it has not got its secrets: "+e.Unplaced.Text+prefixed("; ", trouble), secretsLost
	}
	switch since := r.endSinceBoot(); {
	case now.Booted != p.Trial.Fallback || now.Running != p.Trial.Fallback:
		d = *left(booted.Before, now, d.Reason)
	case since != nil && since.Verdict != verdict.Degraded:
		d = verdict.Decision{Verdict: since.Verdict, Reason: d.Reason + "\nthe host rebooted into " + p.Trial.FallbackName() + ", but: " + since.Reason, Cause: since.Cause}
	case since != nil && trouble == "":
		trouble = since.Reason
		fallthrough
	default:
		d.Reason += "\nthe host is back on " + p.Trial.FallbackName() + prefixed(", but ", trouble)
	}
	if name := p.Host.Specialisation; name != "" && now.Specialisation != name {
		f.note(fmt.Sprintf("the host no longer runs its specialisation %q, because a reboot starts the base system; --specialisation selects it again", name))
	}
	changed := func(s host.Secret) bool { return s.State == host.SecretChanged }
	if e.Unplaced == nil && p.PlacesSecrets() && slices.ContainsFunc(p.Host.Secrets, changed) {
		f.note("the host has the new secrets, because the old ones don't survive a reboot")
	}
	f.end = &d
	return f
}

// endSinceBoot is what has gone wrong since the host last booted; nil if nothing has.
func (r *Record) endSinceBoot() *verdict.Decision {
	for _, e := range slices.Backward(r.entries) {
		if e.end != nil || is[Booted](e) {
			return e.end
		}
	}
	return nil
}
