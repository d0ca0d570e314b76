// Package rollback decides where the verb rollback takes a node's system and profiles, and when it refuses. It is pure.
//
// [verdict.History] knows which systems of a host were good, and package verdict/lastchange which hosts have the last change. This
// package applies both to what the operator has asked for:
//
//   - target.go chooses the target of the system and of each profile, in [Input.choose]. A new way to name a target goes there.
//   - commit.go has all that is special about --to COMMIT.
//   - overlap.go recognises a rollback that runs at the same time, whose target ours then shares.
//   - survey.go finds the last change among all hosts, for a rollback that names none.
//   - refusals.go has the reasons to leave a host alone, in the order in which a job asks for them.
//   - sentences.go explains a target, and announce.go the survey.
package rollback

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Input is what the rules need to know about one node and its host.
type Input struct {
	Request *Request
	Node    string
	// Parts names the node's selected system and profiles.
	Parts []string
	// System is nil for a node without a NixOS system. Profiles are the others that may roll back.
	System   *Past
	Profiles []Past
	// UnreadProfiles names all of the host's profiles that could not be read.
	UnreadProfiles []string
	// Lock is that of another deploy, or nil.
	Lock    *host.Hold
	Secrets Secrets

	// At is when the host was read, and By who rolls it back. OwnCommit is that of their checkout, if that is clean.
	At        time.Time
	By        host.Deployer
	OwnCommit string
	// OtherRollbacks are the starts of rollbacks that were at work on any of the run's hosts.
	OtherRollbacks []time.Time
}

// Secrets is what the host remembers about changes of its secrets.
type Secrets struct {
	// HasOld says that it has kept the old values of a rotation that failed, and OldSince is when that began, by its own clock.
	HasOld   bool
	OldSince time.Time
	// Rotations are those that succeeded.
	Rotations []host.Change
}

// Plan has the targets of one node's rollback. Other jobs have the zero Plan, which has no target, refusal or note.
type Plan struct {
	// System is nil if the node has no NixOS system.
	System *Target
	// Profiles are those that take part in the rollback.
	Profiles []Target

	// all also has the profiles that stay out.
	all []Target
	in  Input
}

// Decide chooses the targets.
func Decide(in Input) Plan {
	p := Plan{in: in}
	if in.System != nil {
		p.System = new(in.choose(*in.System))
		p.all = append(p.all, *p.System)
	}
	for _, past := range in.Profiles {
		t := in.choose(past)
		p.all = append(p.all, t)
		if !in.leavesOut(t) {
			p.Profiles = append(p.Profiles, t)
		}
	}
	return p
}

// leavesOut reports whether a profile has no part in the rollback. One that can't be read stays in, and so refuses the node,
// unless that would keep a bad system in place.
func (in Input) leavesOut(profile Target) bool {
	if in.Request.TakesOnePart(in.Node) || !profile.StaysOut() {
		return false
	}
	mustNotHoldUpSystem := (in.Request.MaySpare(in.Node) || in.Request.ToCommit()) && in.System != nil
	return profile.Unread == "" || mustNotHoldUpSystem
}

// ChoosesParts reports whether the survey also chooses among the node's system and profiles.
func (p Plan) ChoosesParts() bool { return p.in.choosesParts() }

func (in Input) choosesParts() bool { return in.Request.MaySpare(in.Node) && len(in.Parts) > 1 }

// Profile returns the target of a profile, even of one that stays out.
func (p Plan) Profile(name string) (Target, bool) {
	i := slices.IndexFunc(p.all, func(t Target) bool { return t.Profile == name })
	if i < 0 {
		return Target{}, false
	}
	return p.all[i], true
}

// Includes reports whether a profile takes part in the rollback.
func (p Plan) Includes(profile string) bool {
	return slices.ContainsFunc(p.Profiles, func(t Target) bool { return t.Profile == profile })
}

// HasOtherTarget reports whether a profile rolls back to another package than this one, or is no longer part of the rollback.
func (p Plan) HasOtherTarget(profile, pkg string) bool {
	t, _ := p.Profile(profile)
	return p.in.Request != nil && t.To.System != pkg
}

// Main is the target that the plan is mainly about: the first that has nowhere to go, or else the first that goes anywhere.
func (p Plan) Main() Target {
	candidates := slices.DeleteFunc(slices.Clone(p.all), Target.StaysOut)
	if len(candidates) == 0 {
		candidates = p.all
	}
	if len(candidates) == 0 {
		return Target{}
	}
	return candidates[max(0, slices.IndexFunc(candidates, Target.isMissing))]
}

// KeepsRestored reports whether the rollback has found the last deploy undone already.
func (p Plan) KeepsRestored() bool { return p.Main().To.Rule == verdict.Restored }

// TouchesNothing reports whether the rollback has nothing to undo on this node.
func (p Plan) TouchesNothing() bool {
	isTouched := func(t Target) bool { return t.To.Rule != verdict.Untouched }
	return p.in.Request != nil && !slices.ContainsFunc(p.all, isTouched)
}

// Specialisation is the one that --run or --to COMMIT returns to, "" for the base; nil to keep what the host runs.
func (p Plan) Specialisation() *string {
	if p.System != nil && p.in.Request.ToCommit() {
		return p.System.then.Specialisation
	}
	if p.System == nil || p.System.To.Rule != verdict.BeforeRun {
		return nil
	}
	target := p.System.To.System
	reported := p.in.Request.reported(p.in.Node, nodemap.SystemProfile)
	first := p.System.History.FirstOf(reported.ID)
	hostHasRecordedRun := first != nil && first.Run != nil
	switch {
	case hostHasRecordedRun && first.Before.Running == target:
		return &first.Specialisation
	case reported.From.Running == target:
		return p.in.Request.Undo[p.in.Node].Specialisation
	}
	return nil
}

// Rotated names the secrets whose old values were dropped by the run of --run, or since the commit of --to.
func (p Plan) Rotated() []string {
	switch r := p.in.Request; {
	case r.UndoesRun():
		return r.Undo[p.in.Node].Secrets
	case r.ToCommit():
		return p.rotatedSinceCommit()
	}
	return nil
}

// MayHaveNewerSecrets reports whether a deploy of the commit of --to could bring back a secret that has been replaced since.
func (p Plan) MayHaveNewerSecrets() bool {
	if !p.in.Request.ToCommit() {
		return false
	}
	found := p.in.Request.Commit.found
	isUndated := found == nil || len(found.Runs) == 0
	return len(p.rotatedSinceCommit()) > 0 || (isUndated && len(p.in.Secrets.Rotations) > 0)
}

// Mark completes a line of the host's history that takes this target. A named generation that is newer than the present one
// counts as a deploy there, so that a later rollback can undo it.
func (p Plan) Mark(c host.Change, t Target) host.Change {
	goesForward := t.To.Rule == verdict.Named && t.History.GoesForward(t.To, t.Generation)
	if !goesForward {
		c.Purpose = host.ForRollback
	}
	c.Started = p.in.Request.Started.UTC()
	c.Probed = p.in.At.UTC()
	c.By = p.in.By
	return c
}
