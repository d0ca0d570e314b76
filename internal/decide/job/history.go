package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has what a job writes into the host's history, and what a deploy learns from that.

// Deployer is who runs the job; empty if nobody has said so.
func (j *Job) Deployer() host.Deployer {
	if j.Source == nil {
		return host.Deployer{}
	}
	return j.Source.Deployer
}

// SystemChange is what the host records of the deploy with this id, when it activates the system or makes it the default.
func (p *Plan) SystemChange(id string) host.Change {
	c := host.Change{Deploy: id, System: p.ToBoot(), Before: verdict.SystemSnapshot(p.Host), Run: p.RunRecord, Specialisation: p.Host.Specialisation}
	c.Watch = p.unfinishedWatch(nodemap.SystemProfile)
	if target := p.Rollbacks.System; target != nil {
		return p.Rollbacks.Mark(c, *target)
	}
	return c
}

// ProfileChange is the same for another profile, which is in the state before.
func (p *Plan) ProfileChange(id string, t Target, before host.Profile) host.Change {
	c := host.Change{Deploy: id, System: t.Wanted, Before: verdict.ProfileSnapshot(before), Run: p.RunRecord, Watch: p.unfinishedWatch(t.Name)}
	target, hasTarget := p.Rollbacks.Profile(t.Name)
	switch {
	case hasTarget && t.Wanted == target.To.System:
		return p.Rollbacks.Mark(c, target)
	case t.Chosen > 0: // a failure has rolled it back
		c.Purpose = host.ForRollback
	}
	return c
}

// rejectedNotes say which of the systems and packages that a deploy brings have been rolled back from on this host.
func (p *Plan) rejectedNotes() (notes []string) {
	if !p.Policy.BringsSystem {
		return nil
	}
	h, system := p.Host, p.ToBoot()
	runsIt := h.BaseOf(h.Running) == system
	// Releases that kept no history have noted their rollbacks in the deploy records.
	wasLeft := slices.ContainsFunc(h.Origins, func(o host.Origin) bool {
		return o.RolledBack != nil && slices.Contains(o.RolledBack.Left, system) && h.BaseOf(o.System) != system
	})
	switch fate := verdict.Rejected(h.Changes, system); {
	case !p.SystemDue, runsIt && h.Profile == system:
	case wasLeft || fate == verdict.FateRolledBack:
		notes = append(notes, "this deploy brings back a system that was rolled back on this host")
	case fate == verdict.FateFailed && !runsIt:
		notes = append(notes, "this deploy brings back a system that failed on this host before")
	}
	for _, t := range p.DueProfiles() {
		has := h.ProfileNamed(t.Name)
		isNew := t.Wanted != "" && !has.Has(t.Wanted)
		if isNew && verdict.Rejected(has.Changes, t.Wanted) != "" {
			notes = append(notes, "this deploy brings back a generation of the profile "+t.Name+" that was rolled back")
		}
	}
	return notes
}
