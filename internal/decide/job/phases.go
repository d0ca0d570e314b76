package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Phase is a part of a deploy with a record of its own. Each step of a node is one.
type Phase struct {
	Name   report.PhaseName
	Writes Writes
	// Rank is its place in the one order in which all nodes take phases.
	Rank int
	// Part, Step and Index, the step's place in its part, are set for a step.
	Part  steps.Part
	Step  string
	Index int
	// Profile names that of a profile's phase, whose place among them is Index.
	Profile string
}

// Writes says what a phase may change.
type Writes int

const (
	Nothing Writes = iota
	// Files are store paths, secrets, and what steps prepare.
	Files
	// System is what the host runs or boots.
	System
)

// All phases, in their order. The activation comes first and the boot entry last, so a reboot returns a host to its old
// system if the activation fails.
var (
	Connect        = Phase{Rank: 1, Name: report.Connect}
	Probe          = Phase{Rank: 2, Name: report.Probe}
	Wait           = Phase{Rank: 3, Name: report.Wait}
	Checks         = Phase{Rank: 4, Name: report.Checks}
	Copy           = Phase{Rank: 5, Name: report.Copy, Writes: Files}
	Build          = Phase{Rank: 6, Name: report.Build, Writes: Files}
	DryActivate    = Phase{Rank: 7, Name: report.DryActivate, Writes: System}
	Recheck        = Phase{Rank: 8} // a barrier of a lockstep, and in no plan
	OldTrial       = Phase{Rank: 9, Name: report.Tidy, Writes: Files}
	Secrets        = Phase{Rank: 10, Name: report.Secrets, Writes: Files}
	Before         = Phase{Rank: 11, Name: report.Before, Writes: Files, Part: steps.Before}
	FirstProfiles  = Phase{Rank: 12, Name: report.ProfilePhase, Writes: System}
	Switch         = Phase{Rank: 13, Name: report.Switch, Writes: System}
	Restart        = Phase{Rank: 14, Name: report.Restart, Writes: System}
	Profiles       = Phase{Rank: 15, Name: report.ProfilePhase, Writes: System}
	After          = Phase{Rank: 16, Name: report.After, Writes: System, Part: steps.After}
	Review         = Phase{Rank: 17, Name: report.Review}
	Finalize       = Phase{Rank: 18, Name: report.Finalize, Writes: System}
	Reboot         = Phase{Rank: 19, Name: report.Reboot, Writes: System}
	Specialise     = Phase{Rank: 20, Name: report.Specialise, Writes: System}
	LateProfiles   = Phase{Rank: 21, Name: report.ProfilePhase, Writes: System}
	AfterReboot    = Phase{Rank: 22, Name: report.After, Writes: System, Part: steps.After}
	LateReview     = Phase{Rank: 23, Name: report.Review}
	LateFinalize   = Phase{Rank: 24, Name: report.Finalize, Writes: System} // after a trial boot
	AfterRollback  = Phase{Rank: 25, Name: report.After, Writes: System, Part: steps.After}
	RollbackReview = Phase{Rank: 26, Name: report.Review}
	Tidy           = Phase{Rank: 27, Name: report.Tidy, Writes: System}
	// Done stands for the end of all phases.
	Done = Phase{Rank: 28}
)

// Precedes reports whether a node takes p before other.
func (p Phase) Precedes(other Phase) bool {
	return p.Rank < other.Rank || p.Rank == other.Rank && p.Index < other.Index
}

// phases lists what this host needs. A review, the restart of stale services and the removal of generations also depend on what happens until then.
func (p *Plan) phases() []Phase {
	all := []Phase{Connect, Probe}
	add := func(phase Phase, needed bool) {
		if needed && phase.Part == "" {
			all = append(all, phase)
		} else if needed {
			for i, step := range phase.Part.Of(p.Node) {
				if slices.ContainsFunc(p.Due(phase.Part), func(due nodemap.Step) bool { return due.Name == step.Name }) {
					phase.Step, phase.Index = step.Name, i
					all = append(all, phase)
				}
			}
		}
	}
	changes, reboots := p.Work != steps.Nothing, p.Reboot.IsDue()
	supplies := changes || p.Copies() && len(p.Before)+len(p.After) > 0
	secrets := p.Secrets.Due && (!reboots || p.Activates) // a reboot would empty their folder
	stepsComeLast := p.Policy.StepsFollowBootEntry
	reviewsLate := reboots || p.Node.NoSystem

	add(Checks, p.HasSteps())
	add(Copy, supplies)
	add(Build, supplies && p.BuildsOnHost)
	add(DryActivate, p.Goal == GoalDryActivate)
	add(OldTrial, p.OldTrial == boot.Remove)
	add(Secrets, secrets || p.Secrets.Due && p.Node.HasLastingSecrets())
	add(Before, true)
	all = append(all, p.profilePhases(FirstProfiles)...)
	add(Switch, p.SystemDue && p.Activates)
	add(Restart, secrets || p.Stale.IsDue || p.Stale.Restarts && p.SystemDue && p.Activates)
	all = append(all, p.profilePhases(Profiles)...)
	add(After, !reboots && !stepsComeLast)
	add(Review, p.FinishesSteps() && !reviewsLate && !stepsComeLast)
	add(Finalize, p.Entry.When == boot.BeforeReboot)
	add(Reboot, reboots)
	add(Specialise, reboots && p.Variant.Name != "")
	all = append(all, p.profilePhases(LateProfiles)...)
	add(AfterReboot, reboots && !stepsComeLast)
	add(LateReview, p.FinishesSteps() && reviewsLate && !stepsComeLast)
	add(LateFinalize, p.Entry.When == boot.AfterTrial)
	add(AfterRollback, stepsComeLast)
	add(RollbackReview, p.FinishesSteps() && stepsComeLast)
	add(Tidy, p.Cleanup.IsEnabled)
	return all
}

// Takes reports whether the plan has that phase, or a step of it.
func (p *Plan) Takes(phase Phase) bool {
	return slices.ContainsFunc(p.Phases, func(own Phase) bool { return own.Rank == phase.Rank })
}

// Actions are what the phases do about the ways in which the host differs.
func (p *Plan) Actions() []verdict.Action {
	all := []verdict.Action{}
	add := func(action verdict.Action, taken bool) {
		if taken {
			all = append(all, action)
		}
	}
	add(verdict.ActCopy, p.Takes(Copy) && (p.Needs(verdict.ActCopy) || p.Policy.Supplies && len(p.DueProfiles()) > 0))
	add(verdict.ActSecrets, p.Secrets.Due && (p.Needs(verdict.ActSecrets) || p.IsUpToDate || p.Policy.RestoresSecrets))
	add(verdict.ActActivate, p.Takes(Switch) && p.Needs(verdict.ActActivate))
	add(verdict.ActProfiles, p.ActivatesProfiles() && len(p.DueProfiles()) > 0)
	add(verdict.ActSteps, (p.Takes(After) || p.Takes(AfterRollback)) && p.Needs(verdict.ActSteps))
	add(verdict.ActBootEntry, p.Takes(Finalize) || p.Takes(LateFinalize))
	add(verdict.ActReboot, p.Takes(Reboot))
	return all
}
