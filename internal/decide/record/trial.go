package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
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
func (r *Record) notRebooted(why ...any) finding {
	if r.plan.Trial.On {
		return ends(verdict.Unfinalized, why...)
	}
	return ends(verdict.NotRebooted, why...)
}

// FallbackSet is the run before a trial boot that installs the new system's boot loader, with the fallback as its default entry.
type FallbackSet struct{ Run }

func (e FallbackSet) assess(r *Record) finding {
	t, f := r.plan.Trial, e.finding()
	d := e.explain(verdict.Finalization(t.Fallback.System, r.Last(), e.ProfileError, e.Switch, e.Host, e.Seen))
	if d.Verdict == verdict.Switched && e.Host.BootID == r.Last().BootID {
		return f
	}
	doing := "the trial boot did not begin, because the boot loader could not be installed with " + t.Fallback.Name() + " as its default"
	switch d.Verdict {
	case verdict.Switched, verdict.Rebooted:
		d = verdict.Rebooted.Because("the host rebooted before its trial boot was ready")
	case verdict.Unknown:
		d = verdict.Unknown.Because("the trial boot did not begin, and deploy-ssh could not read which system the host boots")
	case verdict.Unfinalized:
		d = verdict.Decision{Verdict: verdict.Unfinalized, Reason: message.Of(doing+": ", d.Reason), Log: e.Log, Cause: cause.Cause{Kind: cause.TrialUnprepared}}
	}
	f.end = &d
	return f
}

// trialNote tells an operator whose deploy has not succeeded what it has changed for the trial boot.
func (r Outcome) trialNote() (notes []string) {
	t, now := r.plan.Trial, r.Last()
	if !happened[FallbackSet](r.Record) || now.Profile == r.plan.ToBoot() {
		return nil
	}
	if now.Profile == t.Fallback.System && r.plan.Host.Profile != t.Fallback.System {
		notes = append(notes, "for the trial boot, deploy-ssh set the host to boot "+t.Fallback.Name()+", because its default was not known to boot")
	}
	switch {
	case !t.NewLoader:
	case now.BootID != r.plan.Host.BootID:
		notes = append(notes, "the host keeps the new system's boot loader")
	default:
		notes = append(notes, "deploy-ssh has run the installer of the new boot loader, and has not seen that loader start the host")
	}
	return notes
}

// unanswered adds to the end of a deploy whose host has not come back from a trial boot what a power cycle does.
// booting is the last reading of a host that has answered, but has not finished its boot; it may be nil.
func (f finding) unanswered(t boot.Trial, booting *host.Host) finding {
	if booting != nil && slices.Contains(t.Systems(), booting.Booted) {
		f.note("the host has left its trial boot, and was starting " + t.Reached(booting.Booted).Name() + " when it last answered")
		return f
	}
	f = f.because(cause.TrialUnanswered)
	if t.LastResort.System == "" {
		f.note("the default boot entry is " + t.Fallback.Name() + ", so a power cycle starts that")
	} else {
		f.note("the host starts " + t.Fallback.Name() + " next, which is not known to boot; " + t.LastResort.Name() +
			" has booted, and follows if the host finds that one broken, or if you choose deploy-ssh-trial-booted in its boot menu")
		f.end.Cause = cause.Cause{Kind: cause.TrialFallbacksUnanswered, Subject: t.LastResort.Name()}
	}
	if t.NewLoader && booting == nil {
		f.end.Cause = cause.Cause{Kind: cause.TrialLoaderUnanswered, Subject: cmp.Or(t.LastResort.System, t.Fallback.System)}
	}
	return f
}

// replacedDefault is the note about a default entry that somebody else has made during the trial boot.
func (e Finalized) replacedDefault(p *job.Plan) string {
	other := e.Host.Trial.Replaced
	if !p.Trial.On || other == "" || other == p.Trial.Fallback.System || other == p.ToBoot() {
		return ""
	}
	return "during the trial boot, somebody set the host to boot " + other + "; this deploy has replaced that default, but kept its generation"
}

// TrialClaimed is the end of the timer with which a host would leave its trial boot.
type TrialClaimed struct{ Failure *cause.Failure }

func (e TrialClaimed) assess(*Record) finding {
	if e.Failure == nil {
		return finding{}
	}
	return ends(verdict.Unknown, "the new system has booted, but the host may still reboot into its old one: ", e.Failure.Text).because(cause.TrialUnclaimed)
}

// OnTrial reports whether the host runs the system of its trial boot, which is not the default yet.
func (r System) OnTrial() bool {
	booted, ok := last[Booted](r.Record)
	return ok && r.plan.Trial.On && booted.Host.Booted == r.plan.ToBoot() && !r.took(job.LateFinalize)
}

// HasClaimedTrial reports whether this deploy has stopped the timer of its trial boot, and removed its entries.
func (r System) HasClaimedTrial() bool { return happened[TrialClaimed](r.Record) }

// leftTrial reports whether the host has come back from its trial boot with another system.
func (r System) leftTrial() bool {
	booted, ok := last[Booted](r.Record)
	return ok && r.plan.Trial.On && booted.Host.Booted != r.plan.ToBoot()
}

// rebootsBack reports whether the failure that has just ended the phases calls for a reboot out of the trial boot. These are
// the failures that roll back a switch.
func (r Outcome) rebootsBack(auto, upgraded bool) bool {
	end := r.End()
	if end == nil || !r.System().OnTrial() || r.Last().BootID != lastOrZero[Booted](r.Record).Host.BootID {
		return false
	}
	switch e := r.ender().(type) {
	case LoggedIn:
		return r.Phase().Profile == "" // rolling back the profile is enough
	case Stepped:
		return e.asksForTheWayBack(r.Record, upgraded)
	case Rebooted, Activated, Restarted, Reviewed:
		return auto && end.Verdict.Is(verdict.Damaged)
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

// TrialAbandoned is a reboot out of a trial boot that we have asked for and not seen to its end.
type TrialAbandoned struct {
	// Because is the failure that called for it.
	Because verdict.Decision
	// Refused is why the host did not reboot. Without that, Failure is why the wait for it ended.
	Refused, Failure *cause.Failure
}

func (e TrialAbandoned) assess(*Record) finding {
	if e.Refused != nil {
		e.Because.Reason = message.Of(e.Because.Reason, "\nthe host could not reboot into its old system: ", e.Refused.Text)
		return finding{end: &e.Because}
	}
	return ends(verdict.Unknown, e.Because.Reason, "\ndeploy-ssh tried to reboot the host into its old system, and has not seen it come back: ", e.Failure.Text)
}

// LastResortSet is the run that makes the last resort the default, on a host that has gone on to it.
type LastResortSet struct{ Run }

// Succeeded reports whether the host boots that system without the trial's entries.
func (e LastResortSet) Succeeded(r *Record) bool {
	return verdict.Finalization(r.plan.Trial.LastResort.System, r.Last(), e.ProfileError, e.Switch, e.Host, e.Seen).Verdict == verdict.Switched
}

func (e LastResortSet) assess(r *Record) finding {
	t, f := r.plan.Trial, finding{seen: e.finding().seen}
	if e.Succeeded(r) {
		f.note("deploy-ssh set the host to boot " + t.LastResort.Name() + ", because " + t.Fallback.Name() + " did not come up")
	} else {
		f.note("deploy-ssh could not make " + t.LastResort.Name() + " the default, so files of the trial boot may be left in /boot; deploy a working system before the next reboot")
	}
	return f
}

// TrialRemoved is the host without the entries of its fallbacks, which until then decide what it boots next.
type TrialRemoved struct{ Host host.Host }

func (e TrialRemoved) assess(*Record) finding { return finding{seen: &e.Host} }

// TrialFailed follows the [Booted] of a host that has come back from its trial boot with another system.
type TrialFailed struct {
	// Because is the failure for which we have rebooted the host. Without one, the host has returned by itself: Boot is what it
	// knows about that, and Answered what we saw of it meanwhile.
	Because  *verdict.Decision
	Boot     verdict.FailedBoot
	Answered message.Text
	// Unplaced is why the host has not got its secrets again.
	Unplaced *cause.Failure
}

func (e TrialFailed) assess(r *Record) (f finding) {
	p, now := r.plan, r.Last()
	booted, _ := last[Booted](r)
	d := verdict.Decision{Verdict: verdict.RolledBack, Reason: e.Boot.Reason(e.Answered), Cause: cause.Cause{Kind: cause.TrialFailed}}
	reached := p.Trial.Reached(booted.Host.Booted)
	wentOn := reached != p.Trial.Fallback
	switch {
	case e.Boot.NeverStarted():
		d.Cause.Kind = cause.TrialIgnored
	case wentOn:
		d.Cause.Kind = cause.TrialFallbackFailed
	case e.Boot.Journal:
		d.Cause.Kind = cause.TrialFailedWithJournal
	}
	if e.Because != nil {
		d = verdict.Decision{Verdict: verdict.WentBack, Reason: e.Because.Reason, Units: e.Because.Units, Cause: cause.Cause{Kind: sentBackBy(*e.Because)}}
	}
	if wentOn {
		d.Reason = message.Of(d.Reason, "\n"+p.Trial.Fallback.Name()+" failed too: "+cmp.Or(e.Boot.FallbackFailure, "it crashed, hung or was reset before its boot had ended"))
	}
	if e.Boot.OwnSwitch {
		f.note("during the trial boot, the host switched to a system by itself, as system.autoUpgrade does; it undid that before it rebooted")
	}
	trouble := message.Of(strings.Join(r.System().blame().Trouble(booted.Baseline, now), "; "))
	if e.Unplaced != nil {
		trouble, f.marks = message.Of("it has not got its secrets: ", e.Unplaced.Text, trouble.After("; ")), secretsLost
	}
	switch since := r.endSinceBoot(); {
	case now.Booted != reached.System || now.Running != reached.System:
		d = *left(r.plan.Host, now, d.Reason)
	case since != nil && since.Verdict != verdict.Degraded:
		d = verdict.Decision{Verdict: since.Verdict, Reason: message.Of(d.Reason, "\nthe host rebooted into "+reached.Name()+", but: ", since.Reason), Cause: since.Cause}
	case since != nil && trouble == nil:
		trouble = since.Reason
		fallthrough
	default:
		d.Reason = message.Of(d.Reason, "\nthe host is back on "+reached.Name(), trouble.After(", but "))
	}
	if name := p.Host.Specialisation; name != "" && now.Specialisation != name && now.Running != p.Host.Running {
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
