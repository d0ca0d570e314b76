package record

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Began begins a phase. The events that follow belong to it.
type Began struct {
	Phase job.Phase
	// Ahead says that it was taken before the node's turn. The probe must be as fresh after it as without it.
	Ahead bool
}

func (e Began) assess(r *Record) (f finding) {
	// A copy takes its time, and the probe's age no longer counts after it. It still does where a plan is applied, from which
	// the host may have moved away, and on a host that needed no copy.
	switch p := r.plan; {
	case e.Phase.Writes == job.System:
		f.marks = wroteSystem
	case e.Phase.Writes == job.Files && !p.Host.Valid && p.Planned == nil && !e.Ahead:
		f.marks = wroteFiles
	}
	if slices.ContainsFunc(r.entries, func(earlier entry) bool { return is[Collected](earlier) && earlier.phase == e.Phase }) {
		f.note("the host garbage-collected the system during the deploy, so it got the system again")
	}
	return f
}

// Ended ends a phase.
type Ended struct {
	At      time.Time
	Seconds float64
	// Reconnects counts the lost connections that were replaced meanwhile.
	Reconnects int
	// Address is the one that answered last, if the node has several.
	Address string
	// Output is the end of what a step has printed.
	Output string
}

func (e Ended) assess(*Record) finding {
	return finding{notes: message.Each(Reconnected(e.Reconnects)...)}
}

// Reconnected is the note about lost connections that were replaced.
func Reconnected(n int) []string {
	if n == 0 {
		return nil
	}
	return []string{message.Reconnected + times(n)}
}

// Report describes the phase that has just ended.
func (r *Record) Report() *report.Phase {
	p := r.Phase()
	out := &report.Phase{Node: r.job.Node.Name, Name: p.Name, Step: p.Step, OK: true}
	began := len(r.entries) - 1
	for !is[Began](r.entries[began]) {
		began--
	}
	for _, e := range r.entries[began:] {
		out.Detail, out.Notes = cmp.Or(e.detail, out.Detail), append(out.Notes, e.notes.Whole()...)
		if e.end != nil {
			out.OK, out.Detail = e.end.Verdict.Good(), cmp.Or(e.detail, e.end.Reason.Whole())
		}
		switch e := e.event.(type) {
		case Copied:
			out.Copied = e.Sent
		case Undone:
			out.OK = out.OK && e.Failure == nil
		case UpgradeKept:
			out.OK = e.failure(r) == nil
		case Ended:
			out.Time, out.Seconds, out.Address, out.Output = e.At, e.Seconds, e.Address, e.Output
		}
	}
	if (p == job.Probe || p == job.Wait) && out.OK && !r.plan.Takes(job.Wait) {
		out.Generation = r.plan.RetryTarget()
	}
	return out
}

// Note is something that the operator should know, and that changes no verdict. An empty one says nothing.
type Note string

func (e Note) assess(*Record) (f finding) {
	f.note(string(e))
	return f
}

// Quoted is a [Note] that may have another program's words.
type Quoted message.Text

func (e Quoted) assess(*Record) (f finding) {
	f.quote(message.Text(e))
	return f
}

// Foregone ends a node whose host is not contacted; see [job.Job.Foregone].
type Foregone struct{ Decision *verdict.Decision }

func (e Foregone) assess(*Record) finding { return finding{end: e.Decision} }

// HeldBack says why a node never gets its turn.
type HeldBack string

func (e HeldBack) assess(*Record) finding { return ends(verdict.NotStarted, string(e)) }

// Panicked is a panic in the node's work. A host's answer may cause one, and other nodes may be in the middle of a switch.
type Panicked string

func (e Panicked) assess(*Record) finding {
	return ends(verdict.Unknown, "deploy-ssh has a bug; please report it: "+string(e))
}

// Interrupted says that the operator has ended the run before the phase did anything.
type Interrupted struct{}

func (Interrupted) assess(r *Record) finding {
	unchanged := r.Outcome().unchanged()
	if r.Phase() == job.Switch && r.has(profileTouched) {
		return stoppedAheadOfTheSystem("interrupted")
	}
	switch r.Phase() {
	case job.DryActivate:
		return ends(verdict.NotStarted, "interrupted before the dry run"+unchanged)
	case job.Secrets:
		return ends(verdict.NotStarted, "interrupted before the secrets were placed"+unchanged)
	case job.Switch, job.Specialise:
		return r.System().specialising(ends(verdict.NotStarted, "interrupted before the switch"+unchanged))
	case job.Finalize:
		if !r.plan.Activates {
			return ends(verdict.NotStarted, "interrupted before the boot entry was made"+unchanged)
		}
		return ends(verdict.Unfinalized, "interrupted before the boot entry was made")
	case job.OldTrial:
		return ends(verdict.NotStarted, "interrupted before the deploy began"+unchanged)
	case job.LateFinalize:
		return ends(verdict.Unfinalized, "interrupted before the boot entry was made")
	case job.Reboot:
		return r.notRebooted("interrupted before the reboot")
	}
	return Untidied("the run was interrupted").assess(r)
}

// Halted says which stop rule keeps the node from the phase.
type Halted string

func (why Halted) assess(r *Record) finding {
	p, phase := r.plan, r.Phase()
	boots, _ := r.Last().Boots(p.ToBoot())
	lacksEntry := p.Goal.Boots() && !boots
	changed := r.System().HasStarted() || r.Steps().acted() || r.has(secretsWritten|profileTouched)
	// Its own Began has the mark, too. So does the phase of a profile that turned out to be up to date.
	wrote := r.has(profileTouched) || slices.ContainsFunc(r.sincePreceded(), func(e entry) bool {
		return e.marks&wroteSystem != 0 && e.phase != phase && e.phase.Profile == ""
	})
	left := func(v verdict.Verdict, what string) finding {
		if lacksEntry {
			return ends(verdict.Unfinalized, string(why)+"; "+what+", and the boot entry was not made").because(cause.Halted)
		}
		return ends(v, string(why)+"; "+what).because(cause.Halted)
	}
	switch {
	case phase == job.Tidy:
		return Untidied(why).assess(r)
	case phase == job.Switch && r.has(profileTouched):
		return stoppedAheadOfTheSystem(string(why))
	case phase.Profile != "":
		return r.Profiles().stoppedAt(string(why))
	case phase == job.Reboot && (wrote || !p.Trial.On):
		return r.notRebooted(string(why) + "; the host was not rebooted")
	case phase == job.Finalize && changed && !lacksEntry && !p.InstallBootloader:
		return finding{} // an earlier deploy has made it
	case !wrote || !changed && !lacksEntry:
		return ends(verdict.NotStarted, string(why)+r.Outcome().unchanged())
	case phase == job.Restart:
		return left(verdict.Degraded, "units that use changed secrets were not restarted")
	case phase.Rank == job.After.Rank, phase.Rank == job.AfterRollback.Rank:
		return left(verdict.AfterFailed, fmt.Sprintf("the steps from %q on did not run", phase.Step))
	case phase == job.Specialise:
		return left(verdict.Degraded, "the host runs the base system: the specialisation was not activated after the reboot")
	case phase.Rank == job.AfterReboot.Rank:
		return left(verdict.Degraded, fmt.Sprintf("the steps from %q on did not run after the reboot", phase.Step))
	case !lacksEntry:
		return ends(verdict.Unfinalized, string(why)+"; the boot loader was not reinstalled")
	}
	return ends(verdict.Unfinalized, string(why)+"; the boot entry was not made").because(cause.Halted)
}
