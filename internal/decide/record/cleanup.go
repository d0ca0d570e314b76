package record

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Rejection is the note by which a host remembers that a system has not been seen to work.
type Rejection struct {
	// System is that one, and Old the last good one.
	System, Old string
	// Baseline has the trouble that is older, and AcrossBoot says that it is from before our reboot.
	Baseline   verdict.Baseline
	AcrossBoot bool
}

// Rejection is the note for a deploy that has failed although the wanted system runs; nil if it needs none. Usually the
// missing boot entry tells the next deploy so. After a reboot, or where no entry was to be made, that one would find the
// host as wanted, and take its failed units for old failures.
func (r System) Rejection() *Rejection {
	if r.End().Verdict.Good() || !r.seenAfter() || r.Steps().yielded() || r.Profiles().endedBehindTheSystem() && len(r.plan.After) == 0 {
		return nil
	}
	p, now, a, open := r.plan, r.Last(), r.activation(), len(r.Steps().Unfinished()) > 0
	boots, _ := now.Boots(p.ToBoot())
	seemsUpToDate := now.Running == p.ToRun() && !open && (boots || !p.Goal.Boots())
	isUnchecked := r.Steps().reviewDue() || r.Steps().Untaken() != ""
	switch booted, rebooted := last[Booted](r.Record); {
	case r.has(harmed) && open:
		// The open steps tell it. Another activation would fail before the steps that can repair the host.
	case rebooted && (now.Running == p.ToBoot() || now.Running == p.ToRun()):
		// No switch leads back across a reboot. This also keeps a specialisation that is still to be activated.
		return &Rejection{System: now.Running, Old: p.ToRun(), Baseline: booted.Baseline, AcrossBoot: true}
	case r.has(harmed) && p.Work != steps.Nothing && r.End().Verdict != verdict.WentBack:
		return &Rejection{System: now.Running, Old: verdict.StartingPoint(p.Host, p.ToRun()), Baseline: r.Steps().Watching().Baseline}
	case r.restartFailed():
		return &Rejection{System: now.Running, Old: verdict.StartingPoint(p.Host, ""), Baseline: verdict.Since(p.Host)}
	case a != nil && seemsUpToDate && isUnchecked:
		return &Rejection{System: now.Running, Old: verdict.StartingPoint(a.From, ""), Baseline: a.baseline(r.Record)}
	case r.has(failedLate):
		return &Rejection{System: p.ToRun(), Old: a.From.Running, Baseline: a.baseline(r.Record)}
	}
	return nil
}

// Needs compares the secrets that the running system needs with those that the host had at its last reading. The plan lets
// a deploy of secrets alone place those that it has, and doesn't know the specialisations of an earlier generation.
type Needs struct{}

func (Needs) assess(r *Record) finding {
	missing := r.Last().Needs.Missing
	switch p, why := r.plan, secrets.Lacking(missing); {
	case len(missing) == 0 || !r.End().Verdict.Good():
		return finding{}
	case p.NoSecrets || !p.MakesRun() && p.Goal != job.GoalSecrets:
		return Note(why).assess(r)
	default:
		return r.Secrets().degraded(cause.AwaitedSecrets, why)
	}
}

const rebootedLate = "the host rebooted at the end of the deploy"

// PhasesWentWell reports whether the deploy was good when its phases were over.
func (r Outcome) PhasesWentWell() bool { return r.ofPhases().Good() }

// LookedLast is the reading of a host whose connection was lost after the last phase, perhaps by a reboot.
type LookedLast struct {
	Host    host.Host
	Failure *cause.Failure
}

func (e LookedLast) assess(r *Record) (f finding) {
	switch p := r.plan; {
	case e.Failure != nil && r.End().Verdict.Good() && p.MakesRun() && p.Work != steps.Nothing && !p.Goal.Boots():
		return ends(verdict.Unknown, "the connection was lost at the end of the deploy, and a reboot would have undone it: ", e.Failure.Text)
	case e.Failure != nil:
		return Quoted(e.Failure.Text.After("the connection was lost at the end of the deploy: ")).assess(r)
	case e.Host.BootID == r.Last().BootID:
		return f
	case p.MakesRun() && e.Host.Running != p.ToRun():
		f = ends(verdict.Rebooted, rebootedLate+" and runs "+cmp.Or(e.Host.Running, unreadable))
	default:
		if r.End().Verdict.Good() && p.PlacesSecrets() && len(p.Node.Secrets) > 0 {
			f = r.Secrets().degraded(cause.LostSecrets, "the host has lost its secrets")
		}
		f.notes = slices.Insert(f.notes, 0, message.Of(rebootedLate))
	}
	f.seen = &e.Host
	return f
}

// Diagnosis says what to ask the host of a failed node: the journal of these units, or else whether it lacks room.
func (r Outcome) Diagnosis() (units []string, room bool) {
	if failure := r.Stranded().Failure(); failure != nil {
		return failure.Units, false
	}
	d := *r.End()
	if d.Verdict.Row().Class != verdict.Failed || d.Verdict == verdict.WrongHost {
		return nil, false
	}
	failed := slices.Concat(r.Last().FailedUnits, r.Last().Units.Names(func(u host.Unit) bool { return u.ReloadFailed }))
	units = slices.DeleteFunc(slices.Clone(d.Units), func(unit string) bool { return !r.seenAfter() || !slices.Contains(failed, unit) })
	return units, d.Cause.Kind == 0 && diagnosis.MayLackRoom(d)
}

// Diagnosed is what the host has said about a failure. It changes no verdict.
type Diagnosed struct {
	Journal message.List
	Cause   cause.Kind
}

func (Diagnosed) assess(*Record) finding { return finding{} }
