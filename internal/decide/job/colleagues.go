package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gives package colleagues its inputs, and adds the deploy record of the secrets to its answers.

// mayOverwrite is also true for an applied plan. That has decided for the host as it was, and one that has changed since is stale.
func (j *Job) mayOverwrite() bool {
	planned, isApplied := j.Planned[j.Node.Name]
	wasAllowed := isApplied && (planned.Verdict == "" || planned.Verdict == verdict.Updated)
	return j.Settings.Overwrites() || wasAllowed
}

func (p *Plan) decideColleagues() colleagues.Plan {
	if p.Source == nil {
		return colleagues.Plan{}
	}
	h := p.Host
	in := colleagues.Input{
		Source: &colleagues.Source{
			Deployer: p.Source.Deployer, Revision: p.Source.Revisions[p.Node.Name], Branch: p.Source.Branch, Repository: p.Source.Repository,
			Steps: slices.Concat(p.Node.Before, p.Node.After), LacksSteps: len(p.Node.LeftOut) > 0,
		},
		Protects: p.Policy.ProtectsOthersWork, MayOverwrite: p.mayOverwrite(), IsUpToDate: p.IsUpToDate,
		System: colleagues.System{
			Toplevel: p.ToBoot(), IsDue: p.SystemDue, Activates: p.Activates, Boots: p.Goal.Boots(),
			IsDeployed: p.Policy.BringsSystem && !p.Node.NoSystem && p.Goal.ChangesHosts(),
		},
		LeavesWorking:     p.Rollbacks.LeavesWorking(showsNoFault(h)),
		ActivatesProfiles: p.ActivatesProfiles(),
		Host:              colleagues.Host{Running: h.Running, Default: h.Profile, Generation: h.Generation, Records: h.Origins, BaseOf: h.BaseOf, Story: h.Story},
		Lineage:           p.Lineage,
	}
	if !p.Rollback.LacksMap() {
		in.Source.Node = p.Node.Name
	}
	in.Host.ForeignRollback.System, in.Host.ForeignRollback.RolledBack = verdict.ForeignRollback(h)
	for _, t := range p.Targets {
		in.Profiles = append(in.Profiles, colleagues.Profile{Has: h.ProfileNamed(t.Name), Package: t.Wanted, RollsBack: t.Chosen > 0})
	}
	return colleagues.Decide(in)
}

// showsNoFault reports whether the host's units work, and it remembers no failure of a deploy or of the watch after one.
func showsNoFault(h host.Host) bool {
	unitsWork := h.UnitsUnread == "" && len(h.Failing()) == 0
	return unitsWork && h.Failure == nil && verdict.OpenWatch(h.Changes, h.BaseOf(h.Running)) == nil
}

// ComparedRecords are those whose lineage the plan needs.
func (p *Plan) ComparedRecords() []host.Origin {
	all := p.Colleagues.Compared()
	if theirs := p.Secrets.TheirRecord; theirs != nil {
		all = append(all, host.Origin{System: SecretsLineage, Deployed: theirs})
	}
	return all
}

// RecordUpdates are what the host is to remember if the deploy succeeds.
func (p *Plan) RecordUpdates(now time.Time) []colleagues.Update {
	all := p.Colleagues.Updates(p.Secrets.ReliesOnSystemRecord)
	if p.Secrets.AddsMatch {
		all = append(all, p.Colleagues.Match(SecretsLineage, host.Origin{System: SecretsLineage}, p.Secrets.TheirRecord))
	}
	if update := p.Secrets.RecordUpdate(now); update != nil {
		all = append(all, colleagues.Update{Kind: SecretsLineage, Time: p.Secrets.TheirRecord.Time, Line: update.Line, Replaces: update.Replaces})
	}
	return all
}

// MayBeOutdated is that of package colleagues, unless an applied plan has let the system pass. It may have seen a checkout that
// isn't here.
func (p *Plan) MayBeOutdated(system string) bool {
	planned := p.Planned[p.Node.Name]
	hasWarned := slices.ContainsFunc(planned.Dangers, func(d danger.Danger) bool { return d.Name == danger.OlderNixpkgs })
	return (!planned.Built || hasWarned) && p.Colleagues.MayBeOutdated(system)
}
