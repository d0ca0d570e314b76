package deploy

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// A system names the secrets that its services need; see nix/secrets.nix. Without one, systemd skips these services, and
// no unit fails. So we compare the names.

// undeclared are those of the secrets that the node doesn't have. Nobody can tell for an untrusted map.
func undeclared(node nodemap.Node, secrets []string) []string {
	return slices.DeleteFunc(slices.Clone(secrets), func(name string) bool {
		_, declared := node.Secrets[name]
		return declared || len(node.LeftOut) > 0
	})
}

// unmetNeeds says why the wanted system's services would not start with the node's secrets; empty if they would.
func (d *deployment) unmetNeeds() string {
	if d.fleet.NoSecrets || !d.startsSystem() && !d.boots() {
		return ""
	}
	names := undeclared(d.node, strings.Fields(d.toActivate().Secrets))
	return prefixed("the system's services need secrets that the node doesn't have: ", strings.Join(names, ", "))
}

// lacking describes needed secrets that are missing; empty if there are none.
func lacking(names []string) string {
	return prefixed("services can't start, because the host lacks these secrets: ", strings.Join(names, ", "))
}

// driftOfNeeds is what a status adds to the comparison of the node's own secrets.
func (a *access) driftOfNeeds() []string {
	if why := lacking(undeclared(a.node, a.host.SecretsAwaited)); why != "" && !a.fleet.NoSecrets {
		return []string{why}
	}
	return nil
}

// judgeNeeds ends a good deploy by what the running system needs. unmetNeeds doesn't know that in a rollback, or in a
// deploy of secrets alone.
func (d *deployment) judgeNeeds(decision verdict.Decision) verdict.Decision {
	why := lacking(d.lastSeen().SecretsAwaited)
	switch {
	case why == "" || !decision.Verdict.Good():
		return decision
	case d.fleet.NoSecrets || !d.makesRun() && d.fleet.Goal != GoalSecrets:
		decision.Notes = append(decision.Notes, why)
		return decision
	}
	return d.degradedBySecrets(decision, cause.AwaitedSecrets, why)
}
