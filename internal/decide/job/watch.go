package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has what a host remembers about the run, and about the watch after its deploy.

// SelectNodes adds the selected systems and profiles of the nodes to the record of their run.
func SelectNodes(run *host.RunRecord, nodes []nodemap.Node) {
	for _, n := range nodes {
		if !n.NoSystem {
			run.Select(n.Name, nodemap.SystemProfile, n.Toplevel.String())
		}
		for _, p := range n.Profiles {
			run.Select(n.Name, p.Name, p.Package.String())
		}
	}
}

// WatchedPart is the system or a profile, in whose history the host keeps the state of a watch.
type WatchedPart struct {
	// Profile is nil for the NixOS system.
	Profile *nodemap.Profile
	// System is the toplevel or package.
	System string
	// IsDue says that this deploy changes it, and IsNew that the host had another one in service.
	IsDue, IsNew bool
	// Earlier is the last line about its watch, if the host ran it already; else nil.
	Earlier *host.Change
}

// Name is the one that the part has in a selection.
func (w WatchedPart) Name() string {
	if w.Profile == nil {
		return nodemap.SystemProfile
	}
	return w.Profile.Name
}

// IsUnresolved reports whether an earlier watch has failed, or has not finished.
func (w WatchedPart) IsUnresolved() bool {
	return w.Earlier != nil && w.Earlier.Watch.State != host.WatchPassed
}

// WatchedParts returns the system and the profiles of the deploy. A new system answers for the whole host, so no profile
// counts as due beside it.
func (p *Plan) WatchedParts() (parts []WatchedPart) {
	h := p.Host
	add := func(part WatchedPart, runs bool, changes []host.Change) {
		if runs && p.Policy.BringsSystem && p.MakesRun() {
			part.Earlier = verdict.LastWatch(changes, part.System)
		}
		parts = append(parts, part)
	}
	if !p.Node.NoSystem {
		runs := h.BaseOf(h.Running) == p.ToBoot()
		add(WatchedPart{System: p.ToBoot(), IsDue: p.SystemDue, IsNew: p.SystemDue && (!runs || h.Profile != p.ToBoot())}, runs, h.Changes)
	}
	for _, t := range p.Targets {
		has := h.ProfileNamed(t.Name)
		isDue := !p.SystemDue && p.ActivatesProfiles() && t.Difference.Exists()
		add(WatchedPart{Profile: &t.Profile, System: t.Wanted, IsDue: isDue, IsNew: isDue && !has.Has(t.Wanted)}, has.Has(t.Wanted), has.Changes)
	}
	return parts
}

// unfinishedWatch is what the deploy's own lines say about the watch of a part; nil if nothing relies on it.
func (p *Plan) unfinishedWatch(name string) *host.WatchRecord {
	for _, part := range p.WatchedParts() {
		switch {
		case part.Name() != name:
		case part.IsUnresolved(): // making its boot entry, for example, resolves nothing
			return part.Earlier.Watch
		case part.IsDue && p.Watched:
			return &host.WatchRecord{State: host.WatchUnfinished, NewSystem: part.IsNew, Excused: p.excusedInWatch()}
		}
	}
	return nil
}

// LastAction returns the last step that acts.
func (j *Job) LastAction() (nodemap.Step, bool) {
	for _, step := range slices.Backward(slices.Concat(j.Node.Before, j.Node.After)) {
		if step.Acts() && j.HasSteps() {
			return step, true
		}
	}
	return nodemap.Step{}, false
}

// CanBeWatched reports whether a good deploy leaves a running system that the operator wants watched.
func (j *Job) CanBeWatched() bool {
	last, _ := j.LastAction()
	return j.Policy.BringsSystem && j.MakesRun() && !last.Unwatched()
}

// WatchToRevive returns the earlier watch whose units the deploy starts again, because no activation or boot will; else nil.
func (p *Plan) WatchToRevive() *host.WatchRecord {
	if p.Node.NoSystem || p.Needs(verdict.ActActivate) || p.Reboot.IsDue() {
		return nil
	}
	for _, part := range p.WatchedParts() {
		if part.IsUnresolved() && len(part.Earlier.Watch.Units)+len(p.Host.FailedUnits) > 0 {
			return part.Earlier.Watch
		}
	}
	return nil
}

// ReplacedFailures returns the running system and profiles that the deploy replaces, if a late failure keeps rollbacks from them.
func (p *Plan) ReplacedFailures() (all []WatchedPart) {
	if !p.Policy.BringsSystem || !p.Goal.ChangesHosts() {
		return nil
	}
	for _, part := range p.WatchedParts() {
		runs, changes := p.Host.BaseOf(p.Host.Running), p.Host.Changes
		if part.Profile != nil {
			has := p.Host.ProfileNamed(part.Name())
			runs, changes = verdict.ProfileSnapshot(has).Running, has.Changes
		}
		var last *host.Change
		for _, c := range changes {
			if c.Purpose == host.ForWatch && c.System == runs {
				last = &c
			}
		}
		if runs != part.System && last != nil && last.Watch.State == host.WatchFailed && last.Watch.NewSystem {
			all = append(all, WatchedPart{Profile: part.Profile, System: runs, Earlier: last})
		}
	}
	return all
}

// MustKeepPassing reports whether a check fails the node even if the host is up to date. Those are the checks that the watch repeats.
func (j *Job) MustKeepPassing(check nodemap.Step) bool { return j.CanBeWatched() && j.IsLasting(check) }

// IsLasting reports whether a check in `after` should pass between deploys too, so that no later step may be meant to change it.
func (j *Job) IsLasting(check nodemap.Step) bool {
	acting := func(part steps.Part, all []nodemap.Step) (acted []steps.Acted) {
		for _, step := range all {
			if step.Acts() && step.Get == nil {
				acted = append(acted, steps.Acted{Step: step, Part: part})
			}
		}
		return acted
	}
	after := j.Node.After
	at := slices.IndexFunc(after, func(step nodemap.Step) bool { return step.Name == check.Name })
	earlier := slices.Concat(acting(steps.Before, j.Node.Before), acting(steps.After, after[:at+1]))
	return at >= 0 && !check.Unwatched() && !steps.MayBeTemporary(check, earlier, acting(steps.After, after[at+1:]))
}
