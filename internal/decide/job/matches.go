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
	if secrets := p.secretsOrigin(); secrets.Deployed != nil {
		all = append(all, secrets)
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

// findsOwnSecrets reports whether the probe shows that the secrets in our flake are the recorded ones. A lost one shows nothing.
func (p *Plan) findsOwnSecrets() bool {
	isLost := func(name string) bool {
		facts := p.Host.SecretFacts
		return p.Node.Secrets[name].InFlake() && (facts.Origin == nil || slices.Contains(facts.Declared, name))
	}
	compared := p.PlacesSecrets() && len(p.Node.LeftOut) == 0
	return compared && len(p.versionedSecrets()) == 0 && !slices.ContainsFunc(p.secretsIn(host.SecretMissing), isLost)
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
	// Until the secrets have a record of their own, that of the system protects them too.
	hasSecretsRecord := p.Host.SecretFacts.Origin != nil
	risksSecrets := !hasSecretsRecord && len(p.Node.Secrets) > 0 && !p.findsOwnSecrets()
	for _, theirs := range slices.Concat(p.keptRecords(), p.profileRecords(true)) {
		if verdict.MatchesDeploy(p.replacement(theirs)) && (!risksSecrets || theirs.Profile != "") {
			match("deployed", theirs, theirs.Deployed)
		}
		if verdict.MatchesRollback(p.replacement(theirs)) {
			match("rolled-back", theirs, theirs.RolledBack)
		}
		if line := p.addedChecks(theirs.Deployed); line != "" && theirs.Profile == "" {
			all = append(all, RecordUpdate{Kind: "deployed", System: theirs.System, Time: theirs.Deployed.Time, Line: line})
		}
	}
	theirs := p.secretsOrigin()
	if !hasSecretsRecord || theirs.Deployed == nil {
		return all
	}
	if p.Settings.Overwrites() && p.behindOnSecrets() && len(p.Node.LeftOut) == 0 {
		return append(all, RecordUpdate{Kind: SecretsLineage, Time: theirs.Deployed.Time, Line: p.secretsRecord(now), Replaces: true})
	}
	if p.findsOwnSecrets() && verdict.MatchesDeploy(p.replacement(theirs)) {
		match(SecretsLineage, theirs, theirs.Deployed)
	}
	hasNewRecord := p.SecretsDue && p.SecretsStamp(now) != ""
	if line := host.CiphertextsLine(p.nextCiphertexts()); !hasNewRecord && line != host.CiphertextsLine(p.Host.SecretFacts.Ciphertexts) {
		all = append(all, RecordUpdate{Kind: SecretsLineage, Time: theirs.Deployed.Time, Line: line})
	}
	return all
}
