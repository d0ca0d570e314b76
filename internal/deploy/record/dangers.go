package record

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Inspection has the dangers of the new system.
type Inspection struct {
	Moves   []job.Move
	Dangers []danger.Danger
	// Doubts say where a rule had to give up. They are notes, and refuse nothing.
	Doubts []danger.Danger
	// Dropped are the addresses that go away. Alerts describe those of the host's name, and the ports that the firewall
	// closes. They refuse nothing.
	Dropped []netip.Addr
	Alerts  []string
	// Failure is why the search has not finished; empty if it has.
	Failure    string
	OwnService OwnService
}

func (e Inspection) assess(r *Record) finding {
	f := e.OwnService.judge(r)
	if f.end != nil {
		return f
	}
	for _, d := range e.Doubts {
		if !r.plan.Settings.Accepts(d.Name) {
			f.note(d.Text + " [" + d.Name + "]")
		}
	}
	if e.Failure != "" {
		f.quote(message.Quoting(uncheckedText, e.Failure))
	}
	if !r.refusesDangers() || len(unacceptedNames(e.judged(r))) == 0 {
		return f
	}
	refusal := refuseFor(e.judged(r), cause.RefusedDanger)
	refusal.notes = f.notes
	return refusal
}

func unacceptedNames(dangers []danger.Danger) (names []string) {
	for _, d := range dangers {
		if !d.Accepted && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Declined has the dangers because of which the operator has said no.
type Declined []danger.Danger

func (e Declined) assess(*Record) finding { return refuseFor(e, cause.DeclinedDanger) }

// refuseFor ends a deploy, with those of the dangers that nobody has accepted as its reason.
func refuseFor(dangers []danger.Danger, why cause.Kind) finding {
	end := &verdict.Decision{Verdict: verdict.Refused, Cause: cause.Cause{Kind: why, Subject: strings.Join(unacceptedNames(dangers), ",")}}
	var lines message.Notes
	for _, d := range dangers {
		if d.Accepted {
			continue
		}
		lines = append(lines, message.Of(message.Message{Kind: message.RefusedDanger, Text: d.Text}, " ["+d.Name+"]"))
		if !slices.Contains(lines.Whole(), d.Advice) {
			lines = lines.Add(d.Advice)
		}
	}
	end.Reason = message.Join("\n", lines...)
	return finding{end: end}
}

// UnconfirmedDangers are those that no rollback timer can undo, and that the operator has neither accepted nor seen in a plan.
func (r *Record) UnconfirmedDangers() []danger.Danger {
	if r.plan.Rollback != nil {
		return nil
	}
	planned := r.plan.Planned[r.plan.Node.Name].Dangers
	return slices.DeleteFunc(r.Dangers(), func(d danger.Danger) bool {
		seen := slices.ContainsFunc(planned, func(p danger.Danger) bool { return p.Text == d.Text })
		return d.Accepted || seen || (d.Kind != danger.Boot && d.Kind != danger.Data)
	})
}

const uncheckedText = "could not check the new system for dangers"

// refusesDangers is false in a rollback, which is how people get out of trouble.
func (r *Record) refusesDangers() bool {
	return r.plan.Settings.RefusesDangers() && r.plan.Rollback == nil
}

// judged marks the dangers that the operator has accepted, in this run or for its saved plan.
func (e Inspection) judged(r *Record) []danger.Danger {
	all := slices.Clone(e.Dangers)
	if e.Failure != "" && r.refusesDangers() {
		all = append(all, danger.Danger{Name: danger.Unchecked, Kind: danger.Unknown, Text: uncheckedText})
	}
	planned := r.plan.Planned[r.plan.Node.Name].Dangers
	for i, d := range all {
		all[i].Accepted = r.plan.Settings.Accepts(d.Name) || slices.ContainsFunc(planned, func(p danger.Danger) bool { return p.Accepted && p.Name == d.Name })
	}
	return all
}

// Inspected reports whether the last search for dangers was about these moves.
func (r *Record) Inspected(moves []job.Move) bool {
	e, _ := last[Inspection](r)
	return slices.Equal(e.Moves, moves)
}

// Dangers are those that the last search has found.
func (r *Record) Dangers() []danger.Danger {
	e, _ := last[Inspection](r)
	return e.judged(r)
}

// Alerts are those that the last search has found.
func (r *Record) Alerts() []string {
	e, _ := last[Inspection](r)
	return e.Alerts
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
		if d.Kind == danger.LockOut || d.Name == "missing-interface" || (d.StopsBoot() && rebooted) {
			lines = append(lines, "likely cause, seen before the deploy: "+d.Text)
		}
	}
	return lines
}
