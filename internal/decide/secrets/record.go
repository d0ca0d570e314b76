package secrets

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file says what a successful deploy writes to the deploy record of the host's secrets, and to its history.

// NewRecord is the deploy record that the host gets along with the secrets. It is empty for a repair or a renewal.
func (p *Plan) NewRecord(now time.Time) string {
	if !p.in.earnsRecord() {
		return ""
	}
	return p.in.record(now)
}

// earnsRecord reports whether the deploy makes a change that an older checkout could undo.
func (in *Input) earnsRecord() bool {
	keepsTheirRecord := in.isBehind() && !in.Job.MayOverwrite
	if in.Source == nil || !in.Job.Replaces || keepsTheirRecord {
		return false
	}
	declared := slices.Collect(maps.Keys(in.Node.Secrets))
	adds := len(without(declared, in.Host.Declared)) > 0
	// An earlier try may have placed the new value already.
	finishes := in.Host.KeptFor != "" && slices.ContainsFunc(declared, in.inFlake)
	return adds || finishes || len(in.versioned()) > 0
}

// record says who has deployed which secrets, and lists their ciphertexts.
func (in *Input) record(now time.Time) string {
	stamp := host.Stamp{Deployer: in.Source.Deployer, Time: now.UTC().Truncate(time.Second), Revision: in.Source.Revision, Branch: in.Source.Branch}
	declared := lists.Filter(in.Host.Declared, in.belongsToAnotherMap)
	declared = slices.AppendSeq(declared, maps.Keys(in.Node.Secrets))
	slices.Sort(declared)
	return host.SecretsOriginLine(stamp, declared) + "\n" + host.CiphertextsLine(in.nextCiphertexts())
}

// belongsToAnotherMap reports whether the host has a secret that the node neither declares nor removes.
func (in *Input) belongsToAnotherMap(name string) bool {
	isCompared := slices.ContainsFunc(in.Host.Secrets, func(s host.Secret) bool { return s.Name == name })
	return !isCompared && slices.Contains(in.Host.Present, name)
}

// Update changes [Plan.TheirRecord].
type Update struct {
	// Line is a list of ciphertexts to add or, with Replaces, a whole new record.
	Line     string
	Replaces bool
}

// RecordUpdate keeps the host's deploy record current after a successful deploy; nil if it needs no update.
func (p *Plan) RecordUpdate(now time.Time) *Update {
	in := &p.in
	switch {
	case !in.maintainsRecord():
		return nil
	case in.takesOverRecord():
		return &Update{Line: in.record(now), Replaces: true}
	case in.due() && in.earnsRecord(): // [Plan.NewRecord] has the ciphertexts
		return nil
	}
	line := host.CiphertextsLine(in.nextCiphertexts())
	if line == host.CiphertextsLine(in.Host.Ciphertexts) {
		return nil
	}
	return &Update{Line: line}
}

// maintainsRecord reports whether the secrets have a deploy record of their own, and the job answers to it.
func (in *Input) maintainsRecord() bool { return in.Host.Origin != nil && in.theirRecord() != nil }

// takesOverRecord reports whether --overwrite replaces a record that would refuse our next deploy, even if no secret changes now.
func (in *Input) takesOverRecord() bool {
	return in.Job.Overwrite && in.isBehind() && len(in.Node.LeftOut) == 0
}

func (in *Input) addsMatch() bool {
	if !in.maintainsRecord() || in.takesOverRecord() {
		return false
	}
	return in.findsOwnSecrets() && verdict.MatchesDeploy(in.replacement(in.Host.Origin))
}

func (in *Input) reliesOnSystemRecord() bool {
	return in.Host.Origin == nil && len(in.Node.Secrets) > 0 && !in.findsOwnSecrets()
}

// findsOwnSecrets reports whether the probe shows that the secrets in our flake are the recorded ones. A lost one shows nothing.
func (in *Input) findsOwnSecrets() bool {
	if !in.Job.Places || len(in.Node.LeftOut) > 0 {
		return false
	}
	isLost := func(name string) bool {
		mayHaveHadIt := in.Host.Origin == nil || slices.Contains(in.Host.Declared, name)
		return in.inFlake(name) && mayHaveHadIt
	}
	return len(in.versioned()) == 0 && !slices.ContainsFunc(in.secretsIn(host.SecretMissing), isLost)
}

// HistoryEntry is the line for the host's history after the deploy with this id has rotated these secrets.
func (p *Plan) HistoryEntry(id string, names []string) host.Change {
	source := p.in.Source
	run := cmp.Or(source.Run, &host.RunRecord{ID: id, Time: p.in.Host.ProbedAt.UTC(), By: source.Deployer})
	return host.Change{Deploy: id, System: p.in.System.ToBoot, Purpose: host.ForSecrets, Run: run, Secrets: names}
}
