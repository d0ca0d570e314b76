package colleagues

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file makes the records of what a job brings, and keeps those of what it finds in place current; see [host.Stamp.Matches].

// Record is what the host remembers of this job; empty if it brings nothing, as with --keep-generations alone.
func (p Plan) Record(now time.Time) string {
	source := p.in.Source
	if source == nil || p.in.IsUpToDate {
		return ""
	}
	record := host.Stamp{Deployer: source.Deployer, Node: source.Node, Time: now.UTC().Truncate(time.Second)}
	if p.in.Protects {
		record.Revision = source.Revision
		record.Branch = source.Branch
		record.Checks = source.checkDigests()
	} else {
		record.Left = p.in.left()
		record.LeftWorking = p.in.LeavesWorking
	}
	return record.Line()
}

// left are the systems and packages that a rollback leaves.
func (in Input) left() []string {
	all := slices.Compact([]string{in.Host.Running, in.Host.Default})
	for _, profile := range in.Profiles {
		if profile.RollsBack {
			all = append(all, verdict.ProfileSnapshot(profile.Has).Running)
		}
	}
	return all
}

// SystemRecord is [Plan.Record] for the NixOS system; empty if that keeps its records.
func (p Plan) SystemRecord(now time.Time) string {
	if len(p.keptSystems) > 0 {
		return ""
	}
	return p.Record(now)
}

// Update is a line for one of a host's deploy records.
type Update struct {
	// Kind is "deployed" or "rolled-back" for the records of System, or else "secrets". Time is that of the record.
	// With a Profile, System is its package.
	Kind, System, Profile string
	Time                  time.Time
	// Line is a match or a list of ciphertexts to add or, with Replaces, a whole new record.
	Line     string
	Replaces bool
}

// Updates are what the host is to remember if the deploy succeeds. There are none while its records are current. If the system's
// record also protects secrets that differ from ours, our commit is no match for it.
func (p Plan) Updates(protectsOtherSecrets bool) (all []Update) {
	for _, theirs := range slices.Concat(p.keptSystems, p.keptProfiles) {
		isSystem := theirs.Profile == ""
		risksSecrets := isSystem && protectsOtherSecrets
		if verdict.MatchesDeploy(p.replacement(theirs)) && !risksSecrets {
			all = append(all, p.Match("deployed", theirs, theirs.Deployed))
		}
		if verdict.MatchesRollback(p.replacement(theirs)) {
			all = append(all, p.Match("rolled-back", theirs, theirs.RolledBack))
		}
		if added := p.in.Source.addedChecks(theirs.Deployed); len(added) > 0 && isSystem {
			all = append(all, Update{Kind: "deployed", System: theirs.System, Time: theirs.Deployed.Time, Line: checksLine(added)})
		}
	}
	return all
}

// Match adds our commit to a record.
func (p Plan) Match(kind string, theirs host.Origin, record *host.Stamp) Update {
	u := Update{Kind: kind, System: theirs.System, Profile: theirs.Profile, Time: record.Time, Line: p.in.Source.Revision.Line()}
	if record.Deployer == (host.Deployer{}) && len(record.Matches) == 0 { // another tool's rollback has no record yet
		u.Line = record.Line() + "\n" + u.Line
		u.Replaces = true
	}
	return u
}
