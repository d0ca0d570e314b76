package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for the profiles beside a NixOS system.

// Target is a profile with the package that it should have.
type Target struct {
	nodemap.Profile
	// Wanted is the map's package, or in a rollback that of the generation Chosen.
	Wanted string
	Chosen int
	// Restored says that the rollback has found the profile's last deploy undone already.
	Restored   bool
	Difference verdict.ProfileDifference
}

// withoutSystem drops what only a NixOS system has, so that no rule needs to ask.
func (j *Job) withoutSystem() {
	j.NoSecrets, j.InstallBootloader, j.RebootMode = true, false, nodemap.RebootNever
	j.Node.Secrets, j.Settings.Keep, j.Settings.Specialisation, j.Deploy.Specialisation = nil, nil, nil, nil
	if j.Goal == GoalTest || j.Goal == GoalBoot || j.Goal == GoalDryActivate { // a profile has no such halves
		j.Goal = GoalPush
	}
}

// Profiles are those that the job is about.
func (j *Job) Profiles() []nodemap.Profile {
	takesOnlySystem := !j.Node.NoSystem && j.Rollback.TakesOnePart(j.Node.Name)
	if j.Goal == GoalSecrets || takesOnlySystem {
		return nil
	}
	return j.Node.Profiles
}

// ProfileNames are those of [Job.Profiles].
func (j *Job) ProfileNames() []string {
	return lists.Map(j.Profiles(), func(p nodemap.Profile) string { return p.Name })
}

// ActivatesProfiles is false for goals that promise to leave a part undone.
func (j *Job) ActivatesProfiles() bool { return j.MakesRun() && j.Goal.Boots() }

func (p *Plan) targets() []Target {
	var all []Target
	for _, profile := range p.Profiles() {
		t, has := Target{Profile: profile, Wanted: profile.Package.String()}, p.Host.ProfileNamed(profile.Name)
		if target, hasTarget := p.Rollbacks.Profile(profile.Name); hasTarget {
			if !p.Rollbacks.Includes(profile.Name) {
				continue
			}
			t.Wanted, t.Chosen = target.To.System, target.To.Generation
			t.Restored = target.To.Rule == verdict.Restored
		}
		t.Difference = verdict.CompareProfile(t.Kind, t.Wanted, has)
		if !t.Difference.Exists() && p.forcesActivation() {
			t.Difference = verdict.ForcedProfile()
		}
		all = append(all, t)
	}
	return all
}

// forcesActivation reports whether the deploy activates even what is up to date.
func (j *Job) forcesActivation() bool { return j.Force && j.Goal.Activates() && j.Policy.BringsSystem }

// Target returns the one of that name.
func (p *Plan) Target(name string) Target {
	return p.Targets[slices.IndexFunc(p.Targets, func(t Target) bool { return t.Name == name })]
}

// DueProfiles are the targets that are not as wanted.
func (p *Plan) DueProfiles() []Target {
	return slices.DeleteFunc(slices.Clone(p.Targets), func(t Target) bool { return !t.Difference.Exists() })
}

// changesProfiles reports whether a profile gets another package than it has.
func (p *Plan) changesProfiles() bool {
	return p.ActivatesProfiles() && slices.ContainsFunc(p.Targets, func(t Target) bool { return !p.Host.ProfileNamed(t.Name).Has(t.Wanted) })
}

// HostNeeds are the store paths that the host needs beside its system. A system's activation can make any profile due.
func (p *Plan) HostNeeds() []nodemap.Need {
	if len(p.Targets) == 0 || p.IsUpToDate || len(p.DueProfiles()) == 0 && !p.SystemDue {
		return p.StepNeeds()
	}
	return append(p.Node.ProfileNeeds(), p.StepNeeds()...)
}

// checkProfiles names the profiles that the job leaves out, unless it is refused for one.
func (p *Plan) checkProfiles() (check verdict.Check) {
	if p.Goal == GoalSecrets {
		return check
	}
	check.Refusal = p.profileRefusal()
	if check.Refusal != nil {
		return check
	}
	if len(p.Profiles()) < len(p.Node.Profiles) {
		check.Notes = check.Notes.Add("only the system is rolled back; to roll back a profile, use --on " + p.Node.Name + "." + p.Node.Profiles[0].Name)
	}
	if len(p.DueProfiles()) > 0 && !p.ActivatesProfiles() {
		check.Notes = check.Notes.Add("only the goal switch activates profiles: " + p.describeProfiles())
	}
	return check
}

// profileRefusal ends the deploy if the host can't have one of the profiles.
func (p *Plan) profileRefusal() *verdict.Decision {
	if refusal := p.Rollbacks.SelectionRefusal(p.ActivatesProfiles()); refusal != nil {
		return refusal
	}
	// Nothing here reads the units, so nobody would know whether the host may return to its pool.
	if p.Node.NoSystem && p.FinishesSteps() && slices.ContainsFunc(p.Host.OpenSteps, func(s host.OpenStep) bool { return s.System != "" }) {
		return verdict.Refuse(0, "an earlier deploy of the host's system left unfinished steps; deploy the whole node, or add --no-steps")
	}
	ours := func(g host.Generation) bool {
		return g.Details.Deployed != nil && g.Details.Deployed.Node == p.Node.Name
	}
	if p.AssumesMac && !slices.ContainsFunc(p.Host.ProfileNamed(nodemap.SystemProfile).Generations, ours) {
		return ends(verdict.WrongHost, "the host is a Mac that deploy-ssh has never deployed as this node, so it may be the wrong machine")
	}
	for _, t := range p.Targets {
		if err := verdict.ProfileObstacle(t.Profile, p.Host); err != nil {
			return verdict.Refuse(cause.UnfitProfile, message.EndingIn("the profile "+t.Name+" "+err.Error(), p.Host.ProfileNamed(t.Name).Unread))
		}
		if refusal := p.Rollbacks.ProfileRefusal(t.Name); refusal != nil {
			return refusal
		}
	}
	return p.Rollbacks.RunRefusal()
}

func (p *Plan) describeProfiles() string {
	var all []string
	for _, t := range p.DueProfiles() {
		what := t.Difference.String()
		if present := p.Host.ProfileNamed(t.Name).Generation; t.Chosen > 0 && t.Chosen != present {
			what = fmt.Sprintf("rolls back from generation %d to %d", present, t.Chosen)
		}
		all = append(all, "the profile "+t.Name+" "+what)
	}
	return strings.Join(all, "; ")
}

// profilePhases are those of the profiles that have this place. Steps after the activation come after all profiles, because
// they may check them. Without such steps the system is finished first, so that no profile keeps it from its boot entry.
// Each profile has a phase, whatever the probe said of it: what comes before it can change it.
func (p *Plan) profilePhases(place Phase) []Phase {
	later := LateProfiles
	entryComesFirst := p.Reboot.IsDue() || (p.Policy.StepsFollowBootEntry && !p.Node.NoSystem)
	if p.HasSteps() && len(p.Node.After) > 0 && !entryComesFirst {
		later = Profiles
	}
	var all []Phase
	for i, t := range p.Targets {
		if phase := place; p.ActivatesProfiles() && !p.IsUpToDate && (t.First && place == FirstProfiles || !t.First && place == later) {
			phase.Profile, phase.Index = t.Name, i
			all = append(all, phase)
		}
	}
	return all
}
