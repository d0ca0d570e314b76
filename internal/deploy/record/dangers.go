package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Inspection has the dangers of the new system.
type Inspection struct {
	Moves   []job.Move
	Dangers []danger.Danger
	// Failure is why the search has not finished; empty if it has.
	Failure string
}

func (e Inspection) assess(r *Record) (f finding) {
	if !r.refusesDangers() {
		f.note(prefixed(uncheckedText, e.Failure))
		return f
	}
	var names []string
	for _, d := range e.judged(r) {
		if !d.Accepted && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	if len(names) == 0 {
		return f
	}
	why := "the new system has a danger"
	if names[0] == danger.Unchecked {
		why = "the new system could not be checked for dangers"
	}
	return ends(verdict.Refused, why+", and refuseDangers is set. To deploy it anyway, pass --accept-danger "+strings.Join(names, ","))
}

const uncheckedText = "could not check the new system for dangers: "

// refusesDangers is false in a rollback, which is how people get out of trouble.
func (r *Record) refusesDangers() bool {
	return r.plan.Settings.RefusesDangers() && r.plan.Rollback == nil
}

// judged marks the dangers that the operator has accepted, in this run or for its saved plan.
func (e Inspection) judged(r *Record) []danger.Danger {
	all := slices.Clone(e.Dangers)
	if e.Failure != "" && r.refusesDangers() {
		all = append(all, danger.Danger{Name: danger.Unchecked, Kind: danger.Unknown, Text: uncheckedText + e.Failure})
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

// likelyCauses returns a line for each danger that explains why the host was lost, or has rolled back.
func (r Outcome) likelyCauses() (lines []string) {
	v, rebooted := r.End().Verdict, happened[Down](r.Record)
	lost := v == verdict.RolledBack || v == verdict.NoLogin || v == verdict.Unknown || r.RolledBackALockOut()
	if !lost || (!rebooted && !happened[Activated](r.Record)) {
		return nil
	}
	for _, d := range r.Dangers() {
		if d.Kind == danger.LockOut || d.Name == "missing-interface" || (d.Kind == danger.Boot && rebooted) {
			lines = append(lines, "likely cause, seen before the deploy: "+d.Text)
		}
	}
	return lines
}
