// Package colleagues keeps a deploy from undoing other people's work, and makes the deploy records that protect its own. It is pure.
//
// A host has a deploy record for each of its systems and profiles, which says who deployed it from which commit, or who rolled back
// to it. [verdict.Undoes] compares one record with our revision. This package chooses the records to compare: those of what the deploy
// replaces can refuse it ([Plan.Check]), and those of what it keeps are brought up to date ([Plan.Updates]). The record of the secrets
// belongs to package secrets.
package colleagues

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Input is what the rules need to know about the job and the host.
type Input struct {
	// Source is nil for a job that neither compares nor makes records.
	Source *Source
	// Protects is false for a rollback, which is meant to undo other people's work. MayOverwrite turns a refusal into a note.
	Protects, MayOverwrite bool
	// LeavesWorking is that of [host.Stamp.LeftWorking], for the record of a rollback.
	LeavesWorking bool
	// IsUpToDate says that the job brings no system or profile.
	IsUpToDate bool
	System     System
	// Profiles are the node's others, and ActivatesProfiles says that the goal includes them.
	Profiles          []Profile
	ActivatesProfiles bool
	Host              Host
	// Lineage is what the deployer has found out about [Plan.Compared], by toplevel or package.
	Lineage map[string]Lineage
}

// Source says who deploys what.
type Source struct {
	Deployer host.Deployer
	// Node is empty if the host must not remember its name.
	Node string
	// Revision is nil for a system that was given as a store path. Branch is that of [host.Stamp].
	Revision *host.Revision
	Branch   string
	// Repository is the flake's folder on the deployer; empty without one.
	Repository string
	// Steps are the node's. LacksSteps says that some were left out, because the map isn't trusted.
	Steps      []nodemap.Step
	LacksSteps bool
}

// System is what the job does about the NixOS system.
type System struct {
	// Toplevel is the one that the host is to boot, and IsDue says that the host doesn't have it as the goal asks.
	Toplevel string
	IsDue    bool
	// IsDeployed says that it comes from the map, with a goal that changes hosts.
	IsDeployed bool
	// Activates and Boots say that the job replaces the running system, and the boot default.
	Activates, Boots bool
}

// Profile is another profile, with the package that it is to have.
type Profile struct {
	Has       host.Profile
	Package   string
	RollsBack bool
}

// Host is what the host shows about its NixOS systems.
type Host struct {
	Running, Default string
	Generation       int
	Records          []host.Origin
	// ForeignRollback stands in for the record of a rollback by another tool. Its RolledBack is nil if there has been none.
	ForeignRollback host.Origin
	// BaseOf and Story are the methods of [host.Host].
	BaseOf func(system string) string
	Story  func(host.Origin) string
}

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

// Plan has the host's deploy records that concern a job.
type Plan struct {
	replacedSystems, keptSystems   []host.Origin
	replacedProfiles, keptProfiles []host.Origin
	in                             Input
}

// Decide sorts the records into those that the job replaces, and those that it keeps.
func Decide(in Input) Plan {
	p := Plan{in: in}
	if in.Source == nil || !in.Protects {
		return p
	}
	records := in.Host.allRecords()
	p.replacedSystems = lists.Filter(records, in.replaces)
	p.keptSystems = in.kept(records)
	if !in.ActivatesProfiles || in.Source.Revision == nil {
		return p
	}
	for _, profile := range in.Profiles {
		has := profile.Has
		record := host.Origin{Profile: has.Name, System: has.Package, Deployed: has.Deployed, RolledBack: has.RolledBack}
		switch {
		case has.Deployed == nil && has.RolledBack == nil:
		case has.Has(profile.Package):
			p.keptProfiles = append(p.keptProfiles, record)
		default:
			p.replacedProfiles = append(p.replacedProfiles, record)
		}
	}
	return p
}

// Compared are the records whose [Lineage] the plan needs.
func (p Plan) Compared() []host.Origin {
	return slices.Concat(p.replacedSystems, p.keptSystems, p.replacedProfiles, p.keptProfiles)
}

// allRecords adds a rollback by another tool to the records.
func (h Host) allRecords() []host.Origin {
	all, foreign := slices.Clone(h.Records), h.ForeignRollback
	switch i := slices.IndexFunc(all, func(o host.Origin) bool { return o.System == foreign.System }); {
	case foreign.RolledBack == nil:
	case i < 0:
		all = append(all, foreign)
	case all[i].RolledBack == nil:
		all[i].RolledBack = foreign.RolledBack
	}
	return all
}

// replaces reports whether the job takes a record's system out of service.
func (in Input) replaces(theirs host.Origin) bool {
	switch isOnlyDefault := theirs.System == in.Host.Default && theirs.System != in.Host.Running; {
	case !in.System.IsDue || in.isOurs(theirs):
		return false
	case isOnlyDefault:
		return in.System.Boots
	}
	return in.System.Activates || in.System.Boots
}

// isOurs is also true for a specialisation of the new system.
func (in Input) isOurs(record host.Origin) bool {
	return in.Host.BaseOf(record.System) == in.System.Toplevel
}

// kept are the records of our own system, if the host has it already. After a rollback to it they also outlast a reboot or a new
// boot entry, or else any old commit could clear the rollback's record.
func (in Input) kept(records []host.Origin) []host.Origin {
	own := lists.Filter(records, in.isOurs)
	isRestored := slices.ContainsFunc(own, func(o host.Origin) bool { return o.System == in.Host.Running && o.RolledBack != nil })
	if !in.System.IsDeployed || (in.System.IsDue && !isRestored) {
		return nil
	}
	return own
}

// replacement compares this deploy with one record.
func (p Plan) replacement(theirs host.Origin) verdict.Replacement {
	lineage, source, wanted := p.in.Lineage[theirs.System], p.in.Source, p.in.System.Toplevel
	for _, profile := range p.in.Profiles {
		if profile.Has.Name == theirs.Profile {
			wanted = profile.Package
		}
	}
	return verdict.Replacement{
		Theirs: theirs, InStore: lineage.InStore, Ancestry: lineage.Ancestry, Matches: lineage.Matches, ReachedMain: lineage.ReachedMain,
		We: source.Deployer, Wanted: wanted, Revision: source.Revision, Branch: source.Branch,
	}
}

// MayBeOutdated reports whether an older nixpkgs than that of one of the host's systems can be the sign of an outdated checkout.
func (p Plan) MayBeOutdated(system string) bool {
	h := p.in.Host
	if p.in.Source == nil || p.in.Source.Revision == nil {
		return false
	}
	for _, theirs := range h.Records {
		isDated := theirs.Deployed != nil || theirs.Foreign != nil
		if isDated && h.BaseOf(theirs.System) == h.BaseOf(system) {
			return !p.replacement(theirs).ComesLater()
		}
	}
	return h.Generation > 1 // a fresh image has only its first generation
}
