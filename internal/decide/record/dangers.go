package record

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Inspection has the dangers of the new system.
type Inspection struct {
	Moves   []upgrades.Move
	Dangers []danger.Danger
	// Pending are the dangers that a step before the activation may remove. They are judged after the steps.
	Pending []danger.Danger
	// Doubts say where a rule had to give up. They are notes, and refuse nothing.
	Doubts []danger.Danger
	// Dropped are the addresses that go away. Alerts describe those of the host's name, and the ports that the firewall
	// closes. They refuse nothing.
	Dropped []netip.Addr
	Alerts  []string
	// Failure is why the search has not finished; empty if it has.
	Failure    string
	OwnService OwnService
	Effects    Effects
}

func (e Inspection) assess(r *Record) finding {
	f := e.OwnService.judge(r)
	if f.end != nil {
		return f
	}
	for _, d := range e.Doubts {
		if note := d.Text + " [" + d.Name + "]"; !r.acceptsDanger(d) && !slices.Contains(r.Notes().Whole(), note) {
			f.note(note)
		}
	}
	if e.Failure != "" {
		f.quote(message.Quoting(uncheckedText, e.Failure))
	}
	refused := slices.DeleteFunc(e.judged(r), func(d danger.Danger) bool { return d.Accepted || (!r.plan.Policy.HeedsEveryDanger && !d.StopsRollback) })
	if len(refused) > 0 && r.plan.Settings.RefusesDangers() {
		f.end = r.refuseFor(refused)
	}
	return f
}

// refuseFor ends a deploy because of dangers. Its cause offers to accept them only if the deploy can succeed then.
func (r *Record) refuseFor(dangers []danger.Danger) *verdict.Decision {
	var lines message.Notes
	var fatal []string
	for _, d := range dangers {
		lines = append(lines, message.Of(message.Message{Kind: message.RefusedDanger, Text: d.Text}, " ["+d.Name+"]"))
		if !slices.Contains(lines.Whole(), d.Advice) {
			lines = lines.Add(d.Advice)
		}
		if d.FailsDeploy(r.plan.Activates, r.plan.Reboot.IsDue()) {
			fatal = append(fatal, d.Name)
		}
	}
	why := cause.Cause{Kind: cause.RefusedDanger, Subject: danger.Acceptances(dangers)}
	if fatal != nil {
		why = cause.Cause{Kind: cause.FatalDanger, Subject: strings.Join(slices.Compact(fatal), ",")}
	} else if r.plan.Rollback != nil {
		why.Kind = cause.RefusedRollback
	}
	return &verdict.Decision{Verdict: verdict.Refused, Cause: why, Reason: message.Join("\n", lines...)}
}

const uncheckedText = "could not check the new system for dangers"

// acceptsDanger reports whether the operator has accepted a danger: with a flag, in the map, or for the saved plan.
func (r *Record) acceptsDanger(d danger.Danger) bool {
	planned := r.plan.Planned[r.plan.Node.Name].Dangers
	inPlan := slices.ContainsFunc(planned, func(p danger.Danger) bool {
		return p.Accepted && (p.Acceptance() == d.Acceptance() || p.Acceptance() == d.Name)
	})
	return r.plan.Settings.Accepts(d.Name, d.Subject) || r.plan.Node.Deploy.Accepts(d.Name, d.Subject) || inPlan
}

// judged marks the dangers that the operator has accepted.
func (e Inspection) judged(r *Record) []danger.Danger {
	all := slices.Clone(e.Dangers)
	if e.Failure != "" && r.plan.Settings.RefusesUnchecked() && r.plan.Policy.HeedsEveryDanger {
		all = append(all, danger.Danger{Name: danger.Unchecked, Subject: r.plan.Node.Name, Kind: danger.Unknown, Text: uncheckedText})
	}
	for i, d := range all {
		all[i].Accepted = r.acceptsDanger(d)
	}
	return all
}

// AroundSteps returns a search as it counts now. While a step is still to act before the activation, the dangers that it may
// remove are pending. After the steps, only a search that has finished can clear them. A rollback waits for no step,
// because the steps were written for the way forward.
func (r *Record) AroundSteps(e Inspection) Inspection {
	if e.Failure != "" && len(e.Dangers) == 0 {
		e.Dangers = r.PendingDangers()
	}
	if !r.plan.Policy.HeedsEveryDanger {
		return e
	}
	e.Dangers = slices.DeleteFunc(slices.Clone(e.Dangers), func(d danger.Danger) bool {
		waits := r.awaitsStepFor(d) && !r.acceptsDanger(d)
		if waits {
			e.Pending = append(e.Pending, d)
			e.Alerts = append(e.Alerts, "unless a step in `before` prevents it, "+d.Text+" ["+d.Name+"]")
		}
		return waits
	})
	return e
}

// awaitsStepFor reports whether a step in `before` is still to come that may remove a danger.
func (r *Record) awaitsStepFor(d danger.Danger) bool {
	return r.Next().Rank <= job.Before.Rank && slices.ContainsFunc(r.plan.Foreseen(), func(p steps.Planned) bool {
		step, _ := r.job.Step(p.Name)
		return p.Part == steps.Before && (p.State == steps.Runs || p.State == steps.Later) && d.MayBeRemovedBy(step)
	})
}

// PendingDangers are those that must be searched for again after the steps.
func (r *Record) PendingDangers() []danger.Danger {
	return lastOrZero[Inspection](r).Pending
}

// Inspected reports whether the last search for dangers was about these moves, and still counts.
func (r *Record) Inspected(moves []upgrades.Move) bool {
	e, _ := last[Inspection](r)
	return slices.Equal(e.Moves, moves) && (len(e.Pending) == 0 || slices.ContainsFunc(e.Pending, r.awaitsStepFor))
}

// Dangers are those that the last search has found.
func (r *Record) Dangers() []danger.Danger {
	return lastOrZero[Inspection](r).judged(r)
}

// Alerts are those that the last search has found.
func (r *Record) Alerts() []string {
	return lastOrZero[Inspection](r).Alerts
}

// likelyCauses returns a line for each danger that explains why the host was lost, or has rolled back.
func (r Outcome) likelyCauses() (lines []string) {
	v, rebooted := r.End().Verdict, happened[Down](r.Record)
	lost := v == verdict.RolledBack || v == verdict.NoLogin || v == verdict.Unknown || r.RolledBackALockOut()
	outlastsRollback := v == verdict.NoLogin && r.Last().Running != r.plan.ToRun() // then the new system's settings are not in use
	if !lost || outlastsRollback || (!rebooted && !happened[Activated](r.Record)) {
		return nil
	}
	for _, d := range r.Dangers() {
		if d.CutsOff() || (d.StopsBoot() && rebooted) {
			lines = append(lines, "likely cause, seen before the deploy: "+d.Text)
		}
	}
	return lines
}

// LostInReboot reports whether we have rebooted the host, and can't reach it any more.
func (r Outcome) LostInReboot() bool {
	end := r.End()
	return end != nil && happened[Down](r.Record) && (end.Verdict == verdict.Unknown || end.Verdict == verdict.NoLogin)
}
