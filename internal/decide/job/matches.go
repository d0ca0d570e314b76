package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file keeps the deploy records current that a deploy doesn't replace; see [host.Stamp.Matches].

// RecordUpdate is a line for one of a host's deploy records.
type RecordUpdate struct {
	// Kind is "deployed" or "rolled-back" for the records of System, or else [SecretsLineage]. Time is that of the record.
	// With a Profile, System is its package.
	Kind, System, Profile string
	Time                  time.Time
	// Line is a match or a list of ciphertexts to add or, with Replaces, a whole new record.
	Line     string
	Replaces bool
}

// ComparedRecords are those whose [Lineage] the plan needs.
func (p *Plan) ComparedRecords() []host.Origin {
	all := slices.Concat(p.Replaces(), p.keptRecords(), p.profileRecords(false), p.profileRecords(true))
	if theirs := p.Secrets.TheirRecord; theirs != nil {
		all = append(all, host.Origin{System: SecretsLineage, Deployed: theirs})
	}
	return all
}

// keptRecords are those of our own system, if the host has it already. After a rollback to it they also outlast a reboot or a new
// boot entry, or else any old commit could clear the rollback's record.
func (p *Plan) keptRecords() []host.Origin {
	if p.Source == nil || !p.Policy.BringsSystem || p.Node.NoSystem || !p.Goal.ChangesHosts() {
		return nil
	}
	h := p.Host
	own := slices.DeleteFunc(p.origins(), func(o host.Origin) bool { return h.BaseOf(o.System) != p.ToBoot() })
	isRestored := slices.ContainsFunc(own, func(o host.Origin) bool { return o.System == h.Running && o.RolledBack != nil })
	if p.SystemDue && !isRestored {
		return nil
	}
	return own
}

// SystemStamp is [Plan.Stamp] for the NixOS system; empty if that keeps its records.
func (p *Plan) SystemStamp(now time.Time) string {
	if len(p.keptRecords()) > 0 {
		return ""
	}
	return p.Stamp(now)
}

// RecordUpdates are what the host is to remember if the deploy succeeds. There are none while its records are current.
func (p *Plan) RecordUpdates(now time.Time) (all []RecordUpdate) {
	match := func(kind string, theirs host.Origin, s *host.Stamp) {
		u := RecordUpdate{Kind: kind, System: theirs.System, Profile: theirs.Profile, Time: s.Time, Line: p.Source.Revisions[p.Node.Name].Line()}
		if s.Deployer == (host.Deployer{}) && len(s.Matches) == 0 { // another tool's rollback has no record yet
			u.Line, u.Replaces = s.Line()+"\n"+u.Line, true
		}
		all = append(all, u)
	}
	for _, theirs := range slices.Concat(p.keptRecords(), p.profileRecords(true)) {
		risksSecrets := p.Secrets.ReliesOnSystemRecord && theirs.Profile == ""
		if verdict.MatchesDeploy(p.replacement(theirs)) && !risksSecrets {
			match("deployed", theirs, theirs.Deployed)
		}
		if verdict.MatchesRollback(p.replacement(theirs)) {
			match("rolled-back", theirs, theirs.RolledBack)
		}
		if line := p.addedChecks(theirs.Deployed); line != "" && theirs.Profile == "" {
			all = append(all, RecordUpdate{Kind: "deployed", System: theirs.System, Time: theirs.Deployed.Time, Line: line})
		}
	}
	if p.Secrets.AddsMatch {
		match(SecretsLineage, host.Origin{System: SecretsLineage}, p.Secrets.TheirRecord)
	}
	if update := p.Secrets.RecordUpdate(now); update != nil {
		all = append(all, RecordUpdate{Kind: SecretsLineage, Time: p.Secrets.TheirRecord.Time, Line: update.Line, Replaces: update.Replaces})
	}
	return all
}
