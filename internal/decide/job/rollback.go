package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// This file gives package rollback its inputs, and applies its targets to the job.

// decideRollback returns the zero plan for other jobs.
func (j *Job) decideRollback(k Known) rollback.Plan {
	if j.Rollback == nil {
		return rollback.Plan{}
	}
	h := k.Host
	in := rollback.Input{
		Request: j.Rollback, Node: j.Node.Name, Parts: j.Node.Parts(), Lock: h.Hold,
		Secrets: rollback.Secrets{HasOld: h.HasOldSecrets(), OldSince: time.Unix(int64(h.SecretFacts.OldSince), 0), Rotations: h.SecretFacts.Rotations},
		At:      k.At, By: j.Deployer(), OtherRollbacks: k.OtherRollbacks,
	}
	if j.Source != nil {
		in.OwnCommit = j.Source.Revisions[j.Node.Name].CleanCommit()
	}
	if !j.Node.NoSystem {
		in.System = new(systemPast(h, k.FirstProbe))
		if j.Rollback.ToCommit() {
			in.System.Commits = tocommit.OfSystem(j.Node.Name, h)
		}
	}
	for _, name := range j.ProfileNames() {
		past := profilePast(h.ProfileNamed(name), k.FirstProbe)
		if j.Rollback.ToCommit() {
			past.Commits = tocommit.OfProfile(j.Node.Name, h.ProfileNamed(name))
		}
		in.Profiles = append(in.Profiles, past)
	}
	for _, profile := range h.Profiles {
		if profile.Unread != "" {
			in.UnreadProfiles = append(in.UnreadProfiles, profile.Name)
		}
	}
	return rollback.Decide(in)
}

func systemPast(h host.Host, first *host.Host) rollback.Past {
	past := rollback.Past{History: verdict.SystemHistory(h), Generations: h.Generations, Generation: h.Generation, Records: map[string]host.Origin{}}
	for _, o := range slices.Backward(h.Origins) {
		past.Records[h.BaseOf(o.System)] = o
	}
	if first != nil {
		past.AtFirst = &rollback.Sighting{Changes: first.Changes, AtWork: lockHolders(first)}
	}
	return past
}

func profilePast(profile host.Profile, first *host.Host) rollback.Past {
	past := rollback.PastOf(profile)
	if first == nil {
		return past
	}
	earlier := first.ProfileNamed(profile.Name)
	past.AtFirst = &rollback.Sighting{Changes: earlier.Changes, AtWork: lockHolders(first)}
	if earlier.Run.Busy() {
		past.AtFirst.AtWork = append(past.AtFirst.AtWork, earlier.Run.ID)
	}
	return past
}

func lockHolders(h *host.Host) []string {
	if h.Hold == nil {
		return nil
	}
	return []string{h.Hold.Run}
}

// rollbackNotes explain the target of a rollback.
func (p *Plan) rollbackNotes() []string {
	rotated := p.Rollbacks.Rotated()
	// Those that the node doesn't declare belong to the system, as with sops-nix, and return with it.
	returning := slices.Concat(secrets.Undeclared(p.Node, rotated), p.Secrets.Lost)
	return p.Rollbacks.Notes(rollback.Effect{
		KeepsSystem: p.IsUpToDate, PlacesSecrets: p.Secrets.Due, RestoresSecrets: p.Secrets.Restores,
		IrreversibleSecrets: lists.Filter(rotated, func(name string) bool { return !slices.Contains(returning, name) }),
		MakesBootEntry:      p.Goal.Boots(), IsDryRun: p.Goal == GoalDryActivate,
	})
}

// untouched is the plan for a rollback that has nothing to undo. It takes no step, and makes no reboot and no boot entry.
func (p *Plan) untouched() *Plan {
	idle := Begin(p.Job)
	idle.NoSteps = true
	idle.Known = p.Known
	idle.Rollbacks = p.Rollbacks
	idle.Destination = p.Destination
	idle.Targets = p.Targets
	idle.Variant = verdict.Variant{Name: p.Host.Specialisation, System: p.Host.Running}
	idle.IsUpToDate = true

	end, notes := p.Rollbacks.EndUntouched()
	idle.Admission = Admission{End: end, Detail: "has nothing to undo", Notes: idle.Notes.Add(notes...)}
	return idle.withoutChanges()
}

// TargetToProbe returns the target of a rollback if a probe at this time has examined another system, and so must be repeated.
func (p *Plan) TargetToProbe(h host.Host, at time.Time) string {
	known := p.Known
	known.Host = h
	known.At = at
	known.FirstProbe = cmp.Or(known.FirstProbe, &h)
	if system := p.decideRollback(known).System; system != nil && system.To.System != h.Chosen {
		return system.To.System
	}
	return ""
}

// OnlyProfiles returns the job without the NixOS system, if the host shows that only profiles roll back. That keeps the system
// exactly as it is, even if it has failed or waits for a reboot.
func (p *Plan) OnlyProfiles(j Job, h host.Host) (Job, bool) {
	if !j.Rollback.MaySpare(j.Node.Name) || j.Node.NoSystem {
		return j, false
	}
	known := p.Known
	known.Host = h
	targets := j.decideRollback(known)
	if targets.System.To.Rule != verdict.Untouched {
		return j, false
	}
	node := j.Node
	node.NoSystem = true
	node.Profiles = lists.Filter(node.Profiles, func(profile nodemap.Profile) bool {
		target, _ := targets.Profile(profile.Name)
		return !target.StaysOut()
	})
	narrow := New(j.Options, node, j.Here)
	narrow.Lockstep = j.Lockstep
	return narrow, len(node.Profiles) > 0
}

// RetryTarget is the generation that a retry of this rollback goes to; 0 lets the retry choose again.
func (p *Plan) RetryTarget() int {
	isAboutOneProfile := p.Destination.Generation == 0 && len(p.Targets) > 0 && !p.Rollbacks.ChoosesParts()
	switch {
	case p.End != nil && p.End.Cause.Kind == cause.Rotated:
		return 0
	case isAboutOneProfile:
		return p.Targets[0].Chosen
	}
	return p.Destination.Generation
}

// UndoSelector selects what the advice after rollback --run is about: the part with an obstacle, or else all that it took.
// It is empty where the node's name does that.
func (p *Plan) UndoSelector() string {
	if p.End == nil || p.End.Cause.Kind != cause.NotUndone {
		return p.Node.PartialSelector()
	}
	if profile := p.Rollbacks.Main().Profile; profile != "" {
		return nodemap.SelectorOf(p.Node.Name, profile).Text
	}
	return ""
}
