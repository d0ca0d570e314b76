package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Run is a supervised run of switch-to-configuration, as far as we have followed it.
type Run struct {
	Switch verdict.Switch
	// ProfileError is why the system profile could not be set; else empty.
	ProfileError string
	// Host is the host after the run, if Seen. Failure is why it was not.
	Host       host.Host
	Seen       bool
	Failure    *cause.Failure
	Reconnects int
	// Log is the run's output on the host; empty if the host has none, as after a reboot.
	Log string
}

// finding has what every run means.
func (run *Run) finding() (f finding) {
	if run.Seen {
		f.seen = &run.Host
	}
	if run.Reconnects > 0 {
		f.note(message.ReconnectedInSwitch + times(run.Reconnects))
	}
	return f
}

// explain adds to the verdict Unknown why nobody saw the end. An interrupt is the whole reason.
func (run *Run) explain(d verdict.Decision) verdict.Decision {
	switch {
	case d.Verdict != verdict.Unknown || run.Failure == nil:
	case run.Failure.Interrupted:
		d.Reason = message.Of("interrupted; deploy-ssh left the switch running" + prefixed(" in ", run.Switch.Unit))
		d.Cause.Kind = cause.SwitchLeftRunning
	default:
		d.Reason = message.Of(d.Reason, "\n", run.Failure.Text)
	}
	return d
}

// judgeReturn judges a way back. After an interrupt, too, the reason says why the host took it.
func (run *Run) judgeReturn(back verdict.Returned) verdict.Decision {
	d := verdict.Return(back)
	explained := run.explain(d)
	if explained.Cause.Kind == cause.SwitchLeftRunning {
		explained.Reason = message.Of(explained.Reason, "\n", d.Reason)
	}
	return explained
}

// returned judges a run that takes the host back from the wanted system to the old one.
func (run *Run) returned(r *Record, baseline verdict.Baseline, old string, why message.Text) verdict.Returned {
	return verdict.Returned{
		Wanted: r.plan.ToRun(), Old: old, Baseline: baseline, Blame: r.System().blame(),
		Why: why, Switch: run.Switch, After: run.Host, Seen: run.Seen,
	}
}

// DryRan is a dry activation. It is the last phase of its deploy.
type DryRan struct{ Run }

func (e DryRan) assess(*Record) finding {
	f := e.finding()
	f.end = new(e.explain(verdict.DryRun(e.Switch, e.Seen)))
	return f
}

// Active says that the host runs the system already, and that nothing calls for another activation.
type Active struct{}

func (Active) assess(r *Record) finding {
	old := verdict.BaselineOf(r.Last(), verdict.Notes{Secrets: r.job.AnswersForOldSecrets()})
	if broken := r.System().blame().Failures(old, r.Last()); len(broken) > 0 {
		f := ends(verdict.Degraded, "still fails with the secrets of an earlier deploy: "+strings.Join(broken, ", "))
		f.end.Units = broken
		return f
	}
	return finding{detail: "nothing to activate"}
}

// Activated is an activation, and all that it took to find out whether people can still log in after it.
type Activated struct {
	// From is the host before it.
	From host.Host
	// ID names the run. Followed says that another deploy has started it.
	ID       string
	Followed bool
	// Confirm is how long the host waits for a fresh login before it goes back to Old; 0 if it doesn't.
	Confirm time.Duration
	Old     string
	// Accepts says that the host learns with its boot entry that the activation went well.
	Accepts bool
	Run     Run
	// Login is the fresh login; nil if none was waited for.
	Login *Login
	// Look is the host after a login that found another boot, and Return its way back after one that failed. Again is a
	// failed login after the host has turned out to be confirmed, or has rolled back. Each may be nil.
	Look   *host.Host
	Return *Run
	Again  *cause.Failure
}

// Login is how a fresh login found the host. Unless one of these is set, it has confirmed the system.
type Login struct {
	Failure *cause.Failure
	// GoesBack says that the host had decided to go back already, and TakenBack that it does so for another deploy.
	GoesBack, TakenBack bool
}

// Expired reports whether the host had begun to go back when the run was read. A way back that looks cut off may not
// have decided anything; the fresh login finds that out.
func (e *Activated) Expired() bool {
	back := e.Run.Host.WayBack(e.ID)
	return e.Run.Seen && e.Confirm > 0 && back.GoesBack() && back.State != "cut"
}

// ConfirmedAfterAll reports whether the way back has shown that a login did reach the host: its answer was lost, or it
// was somebody else's.
func (e *Activated) ConfirmedAfterAll(r *Record) bool {
	back := e.Return.Host.WayBack(e.ID)
	return e.Return.Seen && back != nil && back.State == "confirmed" && e.Return.Host.Running == r.plan.ToRun()
}

// Unconfirmed says why no fresh login counts. That doesn't hide how the switch itself ended.
func (e *Activated) Unconfirmed(r *Record) message.Text {
	// A login that hangs behind a firewall gets through when the host has rolled back, and so has no failure of its own.
	why := message.Of(fmt.Sprintf("no new SSH connection succeeded within %v of the activation", e.Confirm))
	if e.rescue().Stuck {
		return message.Of("the activation did not finish")
	}
	if sshd := e.Run.Host.SSHD; sshd.Broken != "" {
		return verdict.BrokenSSHD(sshd)
	}
	if !e.Run.Seen && e.Run.Failure != nil {
		return message.Of("during the activation, ", e.Run.Failure.Text)
	}
	if e.Login == nil {
		return why
	}
	if e.Login.Failure != nil {
		why = loginFailure(e.Login.Failure, e.Confirm > 0)
	}
	return message.Of(why, e.judgeRun(r, &finding{}).Reason.After("; before that: "))
}

// loginFailure describes a failed test login. The error about a changed host key advises replacing the known key, which
// would be wrong for a host that rolls back to that key.
func loginFailure(f *cause.Failure, rollsBack bool) message.Text {
	if rollsBack && f.Class == cause.KeyRefused {
		return message.Of("the test login failed, because the host showed a different host key after the activation")
	}
	return f.Text.Edit(func(reason string) string {
		if why, ok := strings.CutPrefix(reason, message.TestLogin+": "); ok {
			return "the test login failed: " + why
		}
		return reason
	})
}

// baseline has the units that had failed before the first try.
func (e *Activated) baseline(r *Record) verdict.Baseline {
	notes := r.plan.NotesOf(e.From)
	if noted := e.Run.Host.Unproven; e.Run.Seen && noted != nil { // the host has made it right before the switch
		notes.Activation = noted
	}
	return verdict.BaselineOf(e.From, notes)
}

// judgeRun judges the switch alone.
func (e *Activated) judgeRun(r *Record, f *finding) verdict.Decision {
	now := e.Run.Host
	a := verdict.Activated{
		Wanted: r.plan.ToRun(), Before: e.From.Running, Baseline: e.baseline(r), Switch: e.Run.Switch, After: now, Seen: e.Run.Seen,
		Blame: r.System().blame(), Damage: verdict.DamageOf(now), TakenBack: isTakenBack(e.From, now),
	}
	d := e.Run.explain(verdict.Activation(a))
	f.secondStarts = e.secondStarts(r, a)
	if len(f.secondStarts) > 0 {
		return verdict.Decision{Verdict: verdict.Switched, Notes: append(d.Notes, secondStartNote(f.secondStarts))}
	}
	if d.Verdict == verdict.Unknown && !e.Run.Seen && e.Return == nil && (e.Login == nil || *e.Login != Login{}) {
		d.Reason = message.Of(d.Reason, e.withoutLogin(e.From))
		if e.Confirm > 0 && !e.Run.Switch.Ended {
			d.Notes = append(d.Notes, "an activation that hangs is rolled back only if it has cut the host off. If you can still reach the host, end it with rollback --force-unlock")
		}
	}
	if f.accepts(r, d) {
		d.Verdict, d.Reason = verdict.Switched, nil
	}
	return d
}

// withoutLogin says what a host does when this deploy leaves it without a fresh login.
func (e *Activated) withoutLogin(h host.Host) string {
	if e.Confirm == 0 {
		return prefixed("\n", verdict.PendingReturn(h))
	}
	return fmt.Sprintf("\nthe host is set to roll back to its old system %v after the activation ends\nif you run the same command again before then, it keeps the new system", e.Confirm)
}

// judgeLogin overrules the decision about the switch if no fresh login has confirmed it.
func (e *Activated) judgeLogin(r *Record, d verdict.Decision) verdict.Decision {
	judged, login := d.Reason.After("; before that: "), e.Login
	overrule := func(v verdict.Verdict, reason ...any) verdict.Decision {
		return verdict.Decision{Verdict: v, Reason: message.Of(reason...), Notes: d.Notes}
	}
	switch {
	case e.Return != nil && !e.ConfirmedAfterAll(r):
		back := e.Return.judgeReturn(e.Return.returned(r, e.baseline(r), e.Old, e.Unconfirmed(r)))
		if e.Again != nil && back.Verdict == verdict.RolledBack {
			return e.afterFailedLogin(overrule(back.Verdict, back.Reason))
		}
		way := e.Return.Host.WayBack(e.ID)
		timerDidNothing := e.Return.Switch.LockHeld || way != nil && !way.GoesBack()
		neverLeft := d.Verdict == verdict.Locked || d.Verdict == verdict.Refused
		if back.Verdict == verdict.RolledBack && neverLeft && timerDidNothing {
			d.Notes = append(d.Notes, "the test login did not succeed in time either")
			return d
		}
		if back.Verdict == verdict.RolledBack && e.hasFailed(d) {
			back.Cause.Kind = cause.ActivationSentBack // without the timer, it would only fail again and lock us out
		}
		back.Notes = d.Notes
		return back
	case e.Again != nil && e.Again.Interrupted:
		return overrule(verdict.Unknown, interruptedLogin, judged)
	case e.Again != nil:
		return overrule(verdict.NoLogin, e.Again.Text, judged, "; an earlier login has confirmed the new system, so the host does not roll back")
	case e.Return != nil || login == nil || !e.Run.Seen || *login == Login{}:
		return d
	case login.Failure == nil:
		return overrule(verdict.Superseded, "an earlier deploy was not confirmed in time, so the host is rolling back to its old system", judged)
	case login.Failure.Interrupted:
		return verdict.Unknown.Because(interruptedLogin, judged, e.withoutLogin(e.Run.Host))
	case e.Look != nil && e.Look.Running != r.plan.ToRun():
		return *left(e.Run.Host, *e.Look, e.Unconfirmed(r))
	}
	return overrule(verdict.NoLogin, e.Unconfirmed(r), e.withoutLogin(e.Run.Host))
}

func (e Activated) assess(r *Record) finding {
	p, f := r.plan, e.Run.finding()
	if e.Followed {
		f.notes = slices.Insert(f.notes, 0, message.Of("another deploy of this system was under way (run "+e.ID+"), so this one followed it"))
	}
	if f.seen = cmp.Or(e.Look, f.seen); e.Return != nil && e.Return.Seen {
		f.seen = &e.Return.Host
	}
	d := verdict.Unknown.Because("deploy-ssh did not see how the switch ended")
	if !e.Expired() { // otherwise the host is on its way back, and shows nothing of the switch
		d = e.judgeRun(r, &f)
	}
	if d = e.judgeLogin(r, d); d.Verdict != verdict.Switched {
		d = withRescue(d, e.rescue())
		if f.end = &d; !e.Expired() {
			d.Log = e.Run.Log
		}
		return r.System().specialising(f)
	}
	f.note(verdict.WorkAgain(e.From, e.Run.Host, lastOrZero[SameUnits](r)...))
	f.note(d.Notes...)
	if f.marks, f.detail = activated, message.Activated; p.Variant.Name != "" {
		f.detail = fmt.Sprintf("activated the specialisation %q; a reboot starts the base system", p.Variant.Name)
	}
	return f
}

// rebootNotes say what a reboot would bring after the activation, now that the boot entry is made or left alone.
func (r System) rebootNotes() message.Notes {
	var f finding
	p, now := r.plan, r.Last()
	switch e, tried := last[Activated](r.Record); {
	case r.has(activated):
		if now.Running == p.ToRun() && now.NextBoot() == p.ToBoot() && r.Outcome().assessment().RebootHelps {
			f.note(p.Reboot.Advice(r.activation().Run.Host.NeedsReboot))
		}
	case tried && !happened[UpgradeKept](r.Record):
		ran, name := e.From, "the new system"
		ran.BootEntry, ran.Profile, ran.Generation = now.BootEntry, now.Profile, now.Generation
		if p.Rollback != nil {
			name = "the rollback's target"
		}
		f.note(verdict.RebootNote(ran, p.ToRun(), name))
	}
	return f.notes
}

// specialising corrects the failure of an activation that follows our reboot, which has changed the host in any case.
func (r System) specialising(f finding) finding {
	if r.Phase() != job.Specialise {
		return f
	}
	if v := f.end.Verdict; v.Row().HostChanged == verdict.No {
		f.end = &verdict.Decision{Verdict: verdict.ActivationFailed, Reason: message.Of(fmt.Sprintf("the specialisation %q was not activated (%s): ", r.plan.Variant.Name, v), f.end.Reason)}
	}
	if r.plan.Trial.On {
		f.note("before that, the host had booted the new base system on trial")
	} else {
		f.note("before that, the host had rebooted into the new base system, which it still boots")
	}
	return f
}

// activation is the last one that has ended well; nil if none has.
func (r System) activation() *Activated {
	if i := r.at(activated); i >= 0 {
		return new(r.entries[i].event.(Activated))
	}
	return nil
}

// EntryAccepts reports whether the run of the boot entry tells the host that the activation went well.
func (r System) EntryAccepts() bool { return r.has(activated) && r.activation().Accepts }

// EntryFollows reports whether nothing but a failure can come between the activation and the boot entry. A step, the
// review or, in lockstep, a stop rule could.
func (r System) EntryFollows() bool {
	p := r.plan
	stepsFollow := p.HasSteps() && len(p.Node.After) > 0 && !p.Policy.StepsFollowBootEntry
	return r.Phase() == job.Switch && p.Takes(job.Finalize) && !stepsFollow && !r.Steps().reviewDue() && !p.Lockstep && !p.Entry.RereadsLayout
}

// Looked is a reading of a host that may have rebooted or been switched meanwhile. Why is what came before it.
type Looked struct {
	Why message.Text
	// Old says that the host should still run its old system, and not the wanted one.
	Old bool
	// SameBoot says that a reboot ends the deploy even if the host runs the same system, because it has lost what was in /run.
	SameBoot bool
	Host     host.Host
	Failure  *cause.Failure
}

func (e Looked) assess(r *Record) finding {
	system, name := r.System().toRunNow(), "the new system"
	if e.Old {
		system, name = r.plan.Host.Running, "its old system"
	}
	switch {
	case e.Failure != nil:
		return ends(verdict.Unknown, e.Why, "; the host ran "+name+" when it was last seen")
	case e.Host.Running != system, e.SameBoot && e.Host.BootID != r.Last().BootID:
		return finding{seen: &e.Host, end: left(r.Last(), e.Host, e.Why)}
	}
	return finding{seen: &e.Host}
}

const unreadable = "a system that deploy-ssh could not read"

// left judges a host that no longer runs the system that it should.
func left(before, now host.Host, why message.Text) *verdict.Decision {
	if now.BootID != before.BootID {
		return &verdict.Decision{Verdict: verdict.Rebooted, Reason: message.Of(why, "; meanwhile the host has rebooted, and it runs "+cmp.Or(now.Running, unreadable))}
	}
	return &verdict.Decision{Verdict: verdict.Superseded, Reason: message.Of(why, "; meanwhile somebody switched the host to "+cmp.Or(now.Running, unreadable))}
}

const interruptedLogin = "interrupted before a test login succeeded"

// LoggedIn is a test login after something that can lock people out. Only one without a failure has worked.
type LoggedIn struct {
	After   string
	Failure *cause.Failure
}

func (e LoggedIn) assess(r *Record) finding {
	switch {
	case e.Failure == nil:
		return finding{}
	case e.Failure.Interrupted:
		return ends(verdict.Unknown, "after "+e.After+": "+interruptedLogin).because(cause.LoginUnchecked)
	}
	return ends(verdict.NoLogin, "after "+e.After+": ", loginFailure(e.Failure, r.End() == nil && !r.Outcome().lockOutRollback().Stays()))
}
