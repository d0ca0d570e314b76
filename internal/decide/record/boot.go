package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events of the boot entry, the reboot, and old generations.

// Finalized is the run that sets the profile and makes the boot entry.
type Finalized struct{ Run }

func (run *Run) finalization(r *Record) verdict.Decision {
	d := run.explain(verdict.Finalization(r.plan.ToBoot(), r.Last(), run.ProfileError, run.Switch, run.Host, run.Seen))
	d.Log = run.Log
	return d
}

// describeEntry says what the host boots after a good run, but only if that has been read.
func (run *Run) describeEntry(p *job.Plan, f *finding) {
	before, after := p.Host.Loader, run.Host.Loader
	// The plan can't know the loader of a system that the host builds.
	isSurprise := before != "" && after != "" && before != after && !p.Entry.ChangesLoader
	if isSurprise {
		f.note(boot.LoaderChanges)
	}
	f.detail = fmt.Sprint(message.BootsGeneration, run.Host.Generation)
	if _, proven := run.Host.Boots(p.ToBoot()); !proven || isSurprise || p.Entry.ChangesLoader {
		f.detail = fmt.Sprintf("made a boot entry for generation %d", run.Host.Generation)
	}
}

func (e Finalized) assess(r *Record) finding {
	p, f, d := r.plan, e.finding(), e.finalization(r)
	f.note(d.Notes...)
	if d.Verdict != verdict.Switched {
		d.Notes = nil // [Over] would add them a second time
		f.end = &d
		return f
	}
	f.note(e.replacedDefault(p))
	if target := p.Destination.Generation; target > 0 && target != e.Host.Generation && !p.Entry.Forecast.NewGeneration {
		f.note(fmt.Sprintf("generation %d has the system of generation %d, because the boot loader may start only the newest", e.Host.Generation, target))
	}
	e.describeEntry(p, &f)
	if p.InstallBootloader {
		f.detail, f.marks = "installed the boot loader; "+f.detail, maintained
	}
	late := r.System().failedBetween(r.Last(), e.Host)
	judged := r.has(activated) || p.Trial.On
	const made = "; the boot entry was made before that"
	switch why := "failed after the activation: " + strings.Join(late, ", "); {
	case p.FinishesSteps() && !p.Reboot.IsDue() && r.Steps().reviewDue(): // as next in a rollback; it counts these units
	case judged && e.Host.UnitsUnread != "":
		f.end, f.marks = &verdict.Decision{Verdict: verdict.Unknown, Reason: message.Of(message.Quoting("the units could not be listed", e.Host.UnitsUnread), made)}, f.marks|failedLate
	case len(late) > 0 && judged && !p.AcceptDegraded:
		f.end, f.marks = &verdict.Decision{Verdict: verdict.Degraded, Reason: message.Of(why + made), Units: late}, f.marks|failedLate
	case len(late) > 0:
		f.note(why)
	}
	return f
}

// lateUnits are those that the run of the boot entry has seen fail, if no reboot has followed. They may run again by now.
func (r System) lateUnits() []string {
	i := slices.IndexFunc(r.entries, is[Finalized])
	if i < 0 || r.plan.Reboot.IsDue() {
		return nil
	}
	return r.failedBetween(r.until(i).Last(), *r.entries[i].seen)
}

// NotRebooted is a reboot that did not begin. Without a failure, the host is the machine that we run on.
type NotRebooted struct {
	// Unread is why the host could not be read before it, and Refused why the request failed.
	Unread, Refused *cause.Failure
}

func (e NotRebooted) assess(r *Record) finding {
	switch {
	case e.Unread != nil && r.plan.Trial.On:
		return ends(verdict.Unknown, "the host was not rebooted, because reading its state failed: ", e.Unread.Text)
	case e.Unread != nil:
		return ends(verdict.Unknown, "the boot entry is made, but the host was not rebooted, because reading its state failed: ", e.Unread.Text)
	case e.Refused != nil:
		return r.notRebooted(e.Refused.Text)
	}
	return ends(verdict.NotRebooted, "deploy-ssh never reboots the machine that it runs on").because(cause.LocalReboot)
}

// AboutToReboot is the last reading before our reboot.
type AboutToReboot struct {
	Host host.Host
	// Jobs are those of timers that still run.
	Jobs []string
}

func (e AboutToReboot) assess(r *Record) (f finding) {
	expected := r.plan.ToBoot()
	if r.plan.Trial.On {
		expected = r.plan.Host.Profile
	}
	if now := e.Host.Profile; now != "" && now != expected {
		f = ends(verdict.Superseded, "the host was not rebooted, because somebody has since set it to boot "+now)
	}
	f.seen = &e.Host
	return f
}

// Down is the time in which a host that was asked to reboot did not answer.
type Down struct {
	// Steps are those that were begun meanwhile, in their order.
	Steps []steps.Taken
	// Failure is why the wait ended without the host; nil if it is back. Answered is what answered in its place.
	Failure  *cause.Failure
	Answered message.Text
	// Booting is the last reading of a host that has not finished its boot; nil without one.
	Booting *host.Host
}

// taken has all steps, and a line about each that has not succeeded. If the host is back, such a step is no failure:
// somebody may have typed the passphrase at the console.
func (e Down) taken(j *job.Job) (all []steps.Taken, lines message.Notes) {
	for i, step := range j.DuringReboot() {
		t := steps.Taken{Name: step.Name, Part: steps.DuringReboot, State: steps.Skipped}
		if i < len(e.Steps) {
			t = e.Steps[i]
		}
		switch {
		case t.State != steps.Done && e.Failure == nil:
			t.State = steps.Skipped
			lines = lines.Add(fmt.Sprintf("the host was back before the step %q succeeded", t.Name))
		case t.State == steps.Failed:
			lines = append(lines, message.Of(message.Quoting(fmt.Sprintf("the step %q", t.Name), t.Saw)))
		}
		all = append(all, t)
	}
	return all, lines
}

func (e Down) assess(r *Record) finding {
	_, lines := e.taken(&r.job)
	rest := message.Of(e.Answered.After("; "), message.Join("\n", lines...).After("\n"))
	if e.Failure == nil {
		return finding{notes: lines}
	}
	f := ends(verdict.Unknown, e.Failure.Text, rest)
	if e.Failure.Interrupted {
		f = ends(verdict.Unknown, "deploy-ssh did not wait for the host to come back", rest).because(cause.RebootInterrupted)
	}
	if r.plan.Trial.On {
		f = f.unanswered(r.plan.Trial, e.Booting)
	}
	if r.plan.Trial.On && e.Failure.Interrupted {
		f = f.because(cause.TrialInterrupted)
	}
	f.seen = e.Booting
	return f
}

// Booted is a host that has finished the boot that we asked for.
type Booted struct {
	// Baseline is from before our first reboot.
	Baseline verdict.Baseline
	Host     host.Host
}

func (e Booted) assess(*Record) finding { return finding{seen: &e.Host} }

// Rebooted ends a reboot, when the units that need secrets have restarted.
type Rebooted struct {
	// Unplaced is why the host has not got its secrets.
	Unplaced *cause.Failure
	Guests   guests.Reboot
}

func (e Rebooted) assess(r *Record) (f finding) {
	booted, _ := last[Booted](r)
	now := r.Last()
	now.BootLog = booted.Host.BootLog
	now.Guests = guests.Reading{Now: cmp.Or(e.Guests.Now, now.Guests.Now)} // the restarts for secrets have been judged
	d := verdict.Reboot(verdict.Activated{
		Wanted: r.plan.ToBoot(), Baseline: booted.Baseline, After: now, Blame: r.System().blame(),
		Damage: verdict.CompareBoot(booted.Baseline.Down, now.Units), Guests: e.Guests,
	})
	if e.Unplaced != nil && now.Running == r.plan.ToBoot() {
		return ends(verdict.Degraded, "after the reboot into the new system: ", e.Unplaced.Text).because(cause.SecretsAmiss)
	}
	if f.note(d.Notes...); d.Verdict != verdict.Switched && !f.accepts(r, d) {
		return finding{end: &d}
	}
	f.detail = fmt.Sprintf("rebooted into generation %d", now.Generation)
	if r.plan.Trial.On {
		f.detail = "booted the new system on trial"
	}
	return f
}

// HasStarted reports whether this run has activated or booted the system, and judged the units after that.
func (r System) HasStarted() bool { return r.has(activated) || happened[Booted](r.Record) }

// BeforeReboot is the baseline of our first reboot.
func (r System) BeforeReboot() verdict.Baseline {
	return lastOrZero[Booted](r.Record).Baseline
}

// toRunNow is the system that the host should run, but the base between a reboot and the activation of the specialisation, and
// the old one after a failed trial boot.
func (r System) toRunNow() string {
	if r.leftTrial() {
		return r.plan.Trial.Reached(lastOrZero[Booted](r.Record).Host.Booted).System
	}
	if p := r.plan; p.Reboot.IsDue() && !r.took(job.Specialise) && r.Last().BootID != p.Host.BootID {
		return p.ToBoot()
	}
	return r.plan.ToRun()
}

// Untidied is why no old generations are removed.
type Untidied string

func (why Untidied) assess(*Record) finding {
	return finding{notes: message.Each("removed no old generations: " + string(why))}
}

// Tidied is the run that removes old generations and their boot entries. It ends the deploy only if the boot entry has
// suffered, or if nobody saw its end.
type Tidied struct{ Run }

func (e Tidied) assess(r *Record) finding {
	d := e.finalization(r)
	if boots, _ := e.Host.Boots(r.plan.ToBoot()); e.Seen && (boots || d.Verdict != verdict.Unfinalized || e.Switch.LockHeld) {
		return finding{seen: &e.Host}
	}
	return finding{seen: e.finding().seen, end: &d, notes: message.Each("the deploy succeeded up to the removal of old generations, which runs the boot loader again")}
}

// Pruned is the reading that shows which of the surplus generations are gone.
type Pruned struct {
	Surplus []int
	Host    host.Host
	Failure *cause.Failure
}

func (e Pruned) split() (removed, left []int) {
	for _, number := range e.Surplus {
		if e.Failure != nil || slices.ContainsFunc(e.Host.Generations, func(g host.Generation) bool { return g.Number == number }) {
			left = append(left, number)
		} else {
			removed = append(removed, number)
		}
	}
	return removed, left
}

func (e Pruned) assess(r *Record) (f finding) {
	run, _ := last[Tidied](r)
	untidied := r.until(slices.IndexFunc(r.entries, is[Tidied]))
	d, before := run.finalization(untidied), untidied.Last()
	removed, left := e.split()
	if len(removed) > 0 || e.Failure != nil && d.Verdict == verdict.Switched {
		f.marks = maintained
	}
	if e.Failure != nil {
		f.quote("old generations may be left: ", e.Failure.Text)
		return f
	}
	if len(removed) > 0 {
		f.note("removed " + report.Generations(removed) + "; collected no garbage")
	}
	if len(left) > 0 {
		f.quote("could not remove "+report.Generations(left), d.Reason.After(": "))
	}
	f.note(prefixed("failed after the boot entry was made: ", strings.Join(r.System().failedBetween(before, e.Host), ", ")))
	if f.seen = &e.Host; e.Host.BootID != before.BootID {
		f.note(rebootedLate)
	}
	return f
}
