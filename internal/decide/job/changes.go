package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// NeedsRoom reports whether a phase that takes the lock needs room in rollout.maxUnavailable. Deleting old generations touches
// nothing that runs or boots.
func (p Phase) NeedsRoom() bool { return p != Tidy }

// NeedsRoom reports whether the deploy is going to take such a phase, by what is known now.
func (p *Plan) NeedsRoom() bool {
	if p.End != nil {
		return false
	}
	changes := func(phase Phase) bool { return p.NeedsHold(phase) && phase.NeedsRoom() }
	acts := func(step steps.Planned) bool {
		return step.Command != "" && (step.State == steps.Runs || step.State == steps.Later)
	}
	return slices.ContainsFunc(p.Phases, changes) || slices.ContainsFunc(p.Foreseen(), acts)
}
