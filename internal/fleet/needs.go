package fleet

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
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

// unmetNeeds refuses a deploy that would take a service's secret away, or bring a system without its secrets.
func (d *deployment) unmetNeeds() outcome {
	needed := strings.Fields(d.toActivate().Secrets)
	switch {
	case d.fleet.NoSecrets:
		return outcome{}
	case d.fleet.Goal == GoalSecrets: // one that is missing already must not hold back the others
		needed = slices.DeleteFunc(slices.Clone(d.host.Needs.All), func(name string) bool { return slices.Contains(d.host.Needs.Missing, name) })
	case !d.startsSystem() && !d.boots():
		return outcome{}
	case d.fleet.Rollback != nil && d.activates() && d.staysUp(): // it places no secrets
		if why := lacking(d.host.ChosenNeeds.Missing); why != "" {
			return end(verdict.Refused, "in that generation, "+why).because(cause.Cause{Kind: cause.RollbackSecrets})
		}
	case d.fleet.Rollback != nil:
		needed = d.host.ChosenNeeds.All
	}
	if names := undeclared(d.node, needed); len(names) > 0 {
		why := "the system's services need secrets that the node map doesn't declare: " + strings.Join(names, ", ")
		return end(verdict.Refused, why).because(cause.Cause{Kind: cause.UndeclaredSecrets})
	}
	return outcome{}
}

// lacking describes needed secrets that are missing; empty if there are none.
func lacking(names []string) string {
	return prefixed("services can't start, because the host lacks these secrets: ", strings.Join(names, ", "))
}

// driftOfNeeds is what a status adds to the comparison of the node's own secrets.
func (a *access) driftOfNeeds() []string {
	if why := lacking(undeclared(a.node, a.host.Needs.Missing)); why != "" && !a.fleet.NoSecrets {
		return []string{why}
	}
	return nil
}

// judgeNeeds ends a good deploy by what the running system needs. unmetNeeds lets a deploy of secrets alone place those that
// it has, and doesn't know the specialisations of an earlier generation.
func (d *deployment) judgeNeeds(decision verdict.Decision) verdict.Decision {
	why := lacking(d.lastSeen().Needs.Missing)
	switch {
	case why == "" || !decision.Verdict.Good():
		return decision
	case d.fleet.NoSecrets || !d.makesRun() && d.fleet.Goal != GoalSecrets:
		decision.Notes = append(decision.Notes, why)
		return decision
	}
	return d.degradedBySecrets(decision, cause.AwaitedSecrets, why)
}
