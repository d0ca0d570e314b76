package secrets

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file makes sure that services get the secrets that they need. Without one, systemd skips a service, and no unit fails.

// checkSupply refuses a deploy that would take a service's secret away, or bring a system without its secrets.
func (in *Input) checkSupply() verdict.Check {
	needed := in.System.Needs
	switch {
	case in.Job.NoSecrets:
		return verdict.Check{}
	case in.Job.Alone: // a secret that is missing already must not hold back the others
		needed = without(in.Host.Needs.All, slices.Concat(in.Host.Needs.Missing, in.spared()))
	case !in.System.Starts && !in.System.Boots:
		return verdict.Check{}
	case in.Job.Restores:
		return in.checkRollbackSupply()
	}
	if in.Job.Unknown {
		return in.checkHostSupply(needed)
	}
	if names := Undeclared(in.Node, needed); len(names) > 0 {
		return verdict.Check{Refusal: refusal(undeclaredReason(names), cause.Cause{Kind: cause.UndeclaredSecrets})}
	}
	return verdict.Check{}
}

// checkHostSupply is the same rule for a run that has only the secrets that are already on the host.
func (in *Input) checkHostSupply(needed []string) (check verdict.Check) {
	present := in.Host.Present
	rebootClears := in.System.Reboots && len(present) > 0
	if rebootClears {
		check.Notes = message.Each(rebootClearsNote(present))
		present = nil
	}
	if names := without(needed, present); len(names) > 0 {
		check.Refusal = refusal(notOnHostReason(names, rebootClears), cause.Cause{Kind: cause.UndeclaredSecrets})
	}
	return check
}

// checkRollbackSupply refuses a rollback whose target needs a secret that neither the host nor the map has. A service that is
// already down without it gets no worse, and one that the rollback doesn't start leaves time to bring the secret back.
func (in *Input) checkRollbackSupply() verdict.Check {
	if in.System.IsRunning && !in.System.Reboots {
		return verdict.Check{}
	}
	needed := in.System.RollbackNeeds.All
	if in.isLiveRollback() {
		needed = in.System.RollbackNeeds.Missing
		if in.restores() {
			needed = without(needed, in.Host.Old)
		}
	}
	needed = slices.DeleteFunc(slices.Clone(needed), in.onlyIdleUnitsNeed)
	for _, use := range in.Host.Uses {
		willBeMissing := use.Missing || in.System.Reboots
		isHarmless := use.Awaited || use.Idle || in.Node.Ignores(use.Unit)
		if willBeMissing && !isHarmless {
			needed = append(needed, nameOf(in.Node, use.File))
		}
	}
	names := sortedSet(Undeclared(in.Node, needed))
	if len(names) == 0 {
		return verdict.Check{}
	}
	return verdict.Check{Refusal: refusal(in.targetLacksReason(names), cause.Cause{Kind: cause.RollbackSecrets, Subject: in.System.RollbackMap})}
}

func (in *Input) onlyIdleUnitsNeed(name string) bool {
	uses := lists.Filter(in.Host.Uses, func(use host.SecretUse) bool { return nameOf(in.Node, use.File) == name })
	return len(uses) > 0 && !slices.ContainsFunc(uses, func(use host.SecretUse) bool { return !use.Idle })
}

// UnitsNeeding returns the units that use one of these secrets, according to the map or to the target of a rollback.
func (p *Plan) UnitsNeeding(names []string) []string { return p.in.unitsNeeding(names) }

func (in *Input) unitsNeeding(names []string) (units []string) {
	for _, name := range names {
		units = append(units, in.Node.Secrets[name].Restart...)
	}
	for _, use := range in.Host.Uses {
		if slices.Contains(names, nameOf(in.Node, use.File)) {
			units = append(units, use.Unit)
		}
	}
	return sortedSet(units)
}

// LostSince names the node's secrets that a host had when the deploy left it, and lacks now. If the deploy has placed the
// secrets, the host had them all.
func LostSince(node nodemap.Node, placed bool, left, now host.SecretFacts) (names []string) {
	for _, file := range now.Missing {
		name := nameOf(node, file)
		if placed || slices.Contains(left.Present, name) {
			names = append(names, name)
		}
	}
	return names
}
