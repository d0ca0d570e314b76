package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Edited has the failed units that the last good system has with other settings. It changes no verdict.
type Edited []string

func (Edited) assess(*Record) finding { return finding{} }

// MayBeEdited returns the units that have failed a deploy, and the system to compare their settings with. A rollback has none,
// because accepting the failure may be its only way to finish.
func (r Outcome) MayBeEdited() (old string, units []string) {
	p, end := r.plan, r.End()
	kind := r.Cause().Kind
	isAboutUnits := (end.Verdict == verdict.Degraded && kind == 0) || kind == cause.UnitsSentBack
	if !isAboutUnits || !p.SystemDue || !p.Policy.BlamesNewSystem {
		return "", nil
	}
	return p.Assessment.LastGood, end.Units
}

// editedUnits leaves out any name that the host has added to its answer.
func (r Outcome) editedUnits() []string {
	edited, _ := last[Edited](r.Record)
	return slices.DeleteFunc(slices.Clone(r.End().Units), func(unit string) bool { return !slices.Contains(edited, unit) })
}
