// Package secrets decides what a deploy or a rollback does with the secrets of a node. It is pure, and sees only names and
// states, never values. README.md explains the rules.
package secrets

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Plan is the secrets' part of a host's plan. The zero value does nothing and refuses nothing.
type Plan struct {
	// Due says that there is something to write, remove, restore or restart for. Changes are the secrets that it concerns.
	Due     bool
	Changes []report.PlannedSecret

	// ExceedsRepair says that a deploy does more than fill in missing secrets.
	ExceedsRepair bool
	// ReplacesValues says that a deploy gives a secret another value, or continues a failed deploy that did.
	ReplacesValues bool
	// Rotated are the secrets that the host's history lists as added, replaced or removed.
	Rotated []string
	// Spared are those that the verb secrets leaves alone, because a colleague may have changed them.
	Spared []string

	// LiveRollback says that the host rolls back without a reboot. Then no secret is replaced with the map's, and none is removed.
	LiveRollback bool
	// Restores says that a rollback brings back the old values that the host has kept for its target.
	Restores bool
	// Lost are the secrets that a live rollback finds missing. Refills says that it places those that it can read, or that it
	// starts their units after an earlier try.
	Lost    []string
	Refills bool

	// TheirRecord is the deploy record with which git must compare our revision; nil if there is none.
	TheirRecord *host.Stamp
	// AddsMatch says that a successful deploy adds our revision to that record; see [host.Stamp.Matches].
	AddsMatch bool
	// ReliesOnSystemRecord says that only the system's deploy record protects the secrets, and that ours may be outdated.
	// Our revision must then not be added to that record.
	ReliesOnSystemRecord bool

	// UselessRollback refuses a rollback that can't undo the last deploy, Overwrite a deploy that would undo a colleague's
	// change, and Supply one that would leave a service without its secret.
	UselessRollback, Overwrite, Supply verdict.Check

	in Input
}

// Decide returns the secrets' part of a host's plan.
func Decide(in Input) Plan {
	return Plan{
		Due:     in.due(),
		Changes: in.changes(),

		ExceedsRepair:  in.exceedsRepair(),
		ReplacesValues: in.replacesValues(),
		Rotated:        in.rotated(),
		Spared:         in.spared(),

		LiveRollback: in.isLiveRollback(),
		Restores:     in.restores(),
		Lost:         in.lost(),
		Refills:      in.refills(),

		TheirRecord:          in.theirRecord(),
		AddsMatch:            in.addsMatch(),
		ReliesOnSystemRecord: in.reliesOnSystemRecord(),

		UselessRollback: in.checkUselessRollback(),
		Overwrite:       in.checkOverwrite(),
		Supply:          in.checkSupply(),

		in: in,
	}
}

func (in *Input) due() bool {
	differ := verdict.Need(verdict.ActSecrets, in.Host.Differences)
	forced := in.Job.Force && len(in.Node.Secrets) > 0
	if in.Job.Places && (differ || forced) {
		return true
	}
	return in.restores() || in.refills()
}

func (in *Input) changes() (all []report.PlannedSecret) {
	if !in.due() {
		return nil
	}
	add := func(s host.Secret) {
		all = append(all, report.PlannedSecret{Secret: s, Restart: in.Node.Secrets[s.Name].Restart})
	}
	for _, s := range in.Host.Secrets {
		if s.State != host.SecretSame {
			add(s)
		}
	}
	if in.restores() {
		for _, name := range in.Host.Old {
			add(host.Secret{Name: name, State: host.SecretChanged})
		}
	}
	if in.refills() {
		for _, name := range in.lost() {
			add(host.Secret{Name: name, State: host.SecretMissing})
		}
	}
	return all
}

// Touches reports whether a secret is among the [Plan.Changes].
func (p *Plan) Touches(name string) bool {
	return slices.ContainsFunc(p.Changes, func(s report.PlannedSecret) bool { return s.Name == name })
}

// Move is a secret that is in another state on the host than a saved plan expects.
type Move struct {
	Name         string
	Planned, Now host.SecretState
}

// Moves make a saved plan stale.
type Moves []Move

// MovedSince compares [Plan.Changes] with those of a saved plan. A secret that is up to date by now doesn't count.
func (p *Plan) MovedSince(saved []report.PlannedSecret) (moves Moves) {
	planned := map[string]host.SecretState{}
	for _, s := range saved {
		planned[s.Name] = s.State
	}
	for _, s := range p.Changes {
		state := cmp.Or(planned[s.Name], host.SecretSame)
		// A failed apply of this plan leaves such a secret, and the plan has shown the restarts that it needs.
		wasToBeWritten := state == host.SecretMissing || state == host.SecretChanged
		isRetry := wasToBeWritten && s.State == host.SecretUnproven
		if state != s.State && !isRetry {
			moves = append(moves, Move{Name: s.Name, Planned: state, Now: s.State})
		}
	}
	return moves
}

func refusal(reason string, why cause.Cause) *verdict.Decision {
	return &verdict.Decision{Verdict: verdict.Refused, Reason: message.Of(reason), Cause: why}
}
