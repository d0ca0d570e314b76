package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Lineage is what the deployer knows about a system of a host.
type Lineage struct {
	// InStore says that its own store has the system.
	InStore bool
	// Ancestry, Matches and ReachedMain are those of [verdict.Replacement].
	Ancestry    verdict.Ancestry
	Matches     map[string]verdict.Ancestry
	ReachedMain time.Time
	// CanPull says that git pull can bring the missing work. It is only found out after a refusal.
	CanPull bool
}

// replacement compares this deploy with the records of a system, or of the secrets.
func (p *Plan) replacement(theirs host.Origin) verdict.Replacement {
	lineage, wanted := p.Lineage[theirs.System], p.ToBoot()
	if theirs.Profile != "" {
		wanted = p.Target(theirs.Profile).Wanted
	}
	return verdict.Replacement{
		Theirs: theirs, InStore: lineage.InStore, Ancestry: lineage.Ancestry, Matches: lineage.Matches, ReachedMain: lineage.ReachedMain,
		We: p.Source.Deployer, Wanted: wanted, Revision: p.Source.Revisions[p.Node.Name], Branch: p.Source.Branch,
	}
}

// protects is the refusal that such records cause.
func (p *Plan) protects(theirs host.Origin, reason string) *verdict.Decision {
	if theirs.RolledBack != nil && !verdict.UndoesDeploy(p.replacement(theirs)) {
		return refuses(reason, cause.OthersRollback)
	}
	end := refuses(reason, cause.OthersWork)
	if p.Lineage[theirs.System].CanPull {
		end.Cause.Subject = p.Source.Repository
	}
	return end
}

// Stamp is what the host remembers of this deploy; empty if it brings no system, as with --keep-generations alone.
func (p *Plan) Stamp(now time.Time) string {
	if p.Source == nil || p.IsUpToDate {
		return ""
	}
	s := host.Stamp{Deployer: p.Source.Deployer, Node: p.Node.Name, Time: now.UTC().Truncate(time.Second)}
	if p.Policy.ProtectsOthersWork {
		s.Revision = p.Source.Revisions[p.Node.Name]
		s.Branch = p.Source.Branch
		s.Checks = p.checkDigests()
	} else if s.Left = []string{p.Host.Running}; p.Host.Profile != p.Host.Running {
		s.Left = append(s.Left, p.Host.Profile)
	}
	for _, t := range p.Targets {
		if t.Chosen > 0 {
			s.Left = append(s.Left, verdict.ProfileSnapshot(p.Host.ProfileNamed(t.Name)).Running)
		}
	}
	if p.Rollback.LacksMap() {
		s.Node = ""
	}
	return s.Line()
}

// Replaces are the host's systems that may be somebody else's work. A rollback is meant to undo that, and is often urgent.
func (p *Plan) Replaces() []host.Origin {
	if p.Source == nil || !p.Policy.ProtectsOthersWork || !p.Activates && !p.Goal.Boots() || !p.SystemDue {
		return nil
	}
	h := p.Host
	return slices.DeleteFunc(p.origins(), func(theirs host.Origin) bool {
		stays := !p.Goal.Boots() && theirs.System == h.Profile && theirs.System != h.Running
		return stays || h.BaseOf(theirs.System) == p.ToBoot() // a specialisation of the same work
	})
}

// origins are the records of the host's systems, with that of a rollback by another tool.
func (p *Plan) origins() []host.Origin {
	all := slices.Clone(p.Host.Origins)
	system, back := verdict.ForeignRollback(p.Host)
	switch i := slices.IndexFunc(all, func(o host.Origin) bool { return o.System == system }); {
	case back == nil:
	case i < 0:
		all = append(all, host.Origin{System: system, RolledBack: back})
	case all[i].RolledBack == nil:
		all[i].RolledBack = back
	}
	return all
}

// overwrites ends a deploy that would undo somebody else's work.
func (p *Plan) overwrites() *verdict.Decision {
	for _, theirs := range slices.Concat(p.Replaces(), p.profileRecords(false)) {
		refuse, why := verdict.Undoes(p.replacement(theirs))
		switch story := p.Host.Story(theirs) + "; " + why; {
		case refuse && !p.mayOverwrite():
			return p.protects(theirs, story)
		case refuse:
			p.noteReplaced("overwriting: " + story)
		case why != "":
			p.noteReplaced(story)
		case verdict.UndoesOwnCommit(p.replacement(theirs)):
			p.noteReplaced(story + "this deploy replaces it with the older revision " + p.Source.Revisions[p.Node.Name].String())
		}
	}
	return nil
}

// noteReplaced adds a note about work that this deploy may undo.
func (p *Plan) noteReplaced(text string) {
	p.Notes = append(p.Notes, message.Of(message.Message{Kind: message.ReplacedWork, Text: text}))
}

// profileRecords are those of the profiles that this deploy keeps, or of those that it replaces.
func (p *Plan) profileRecords(kept bool) (all []host.Origin) {
	if p.Source == nil || !p.Policy.ProtectsOthersWork || !p.ActivatesProfiles() || p.Source.Revisions[p.Node.Name] == nil {
		return nil
	}
	for _, t := range p.Targets {
		if has := p.Host.ProfileNamed(t.Name); has.Has(t.Wanted) == kept && (has.Deployed != nil || has.RolledBack != nil) {
			all = append(all, host.Origin{Profile: t.Name, System: has.Package, Deployed: has.Deployed, RolledBack: has.RolledBack})
		}
	}
	return all
}

// mayOverwrite is also true for an applied plan. That has decided for the host as it was, and one that has changed since is stale.
func (p *Plan) mayOverwrite() bool {
	planned, applied := p.Planned[p.Node.Name]
	return p.Settings.Overwrites() || applied && (planned.Verdict == "" || planned.Verdict == verdict.Updated)
}

// MayBeOutdated reports whether an older nixpkgs than that of one of the host's systems can be the sign of an outdated checkout.
func (p *Plan) MayBeOutdated(system string) bool {
	planned := p.Planned[p.Node.Name] // it may have seen a checkout that isn't here
	passedPlan := planned.Built && !slices.ContainsFunc(planned.Dangers, func(d danger.Danger) bool { return d.Name == danger.OlderNixpkgs })
	if passedPlan || p.Source == nil || p.Source.Revisions[p.Node.Name] == nil {
		return false
	}
	for _, theirs := range p.Host.Origins {
		if p.Host.BaseOf(theirs.System) == p.Host.BaseOf(system) && (theirs.Deployed != nil || theirs.Foreign != nil) {
			return !p.replacement(theirs).ComesLater()
		}
	}
	return p.Host.Generation > 1 // a fresh image has only its first generation
}
