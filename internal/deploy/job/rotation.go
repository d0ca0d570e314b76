package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for replacing and removing secrets. Filling in missing ones is a repair, and exempt from them.

// SecretsLineage is the key of the secrets in [Known.Lineage].
const SecretsLineage = "secrets"

// secretsIn names the secrets in these states, if the deploy deals with any.
func (p *Plan) secretsIn(states ...host.SecretState) (names []string) {
	for _, s := range p.Host.Secrets {
		if p.SecretsDue && p.Rollback == nil && slices.Contains(states, s.State) {
			names = append(names, s.Name)
		}
	}
	return names
}

// ChangesSecrets reports whether the deploy does more to the secrets than fill in missing ones.
func (p *Plan) ChangesSecrets() bool {
	retries := p.SecretsDue && p.Host.HasOldSecrets()
	return retries || len(p.secretsIn(host.SecretChanged, host.SecretExtra, host.SecretLate)) > len(p.SparedSecrets())
}

// versionedSecrets are those that the deploy removes, or replaces with a value from the flake. Other values don't age with a checkout.
func (p *Plan) versionedSecrets() []string {
	replaced := slices.DeleteFunc(p.secretsIn(host.SecretChanged), func(name string) bool { return !p.Node.Secrets[name].InFlake() })
	return append(replaced, p.secretsIn(host.SecretExtra)...)
}

// SecretsOrigin is the deploy whose secrets this one may undo; nil if there is none. Earlier releases recorded only that of the system.
func (p *Plan) SecretsOrigin() *host.Stamp {
	if p.Source == nil || p.Rollback != nil || !p.SecretsDue {
		return nil
	}
	for _, o := range p.Host.Origins {
		if o.System == p.Host.Running && p.Host.SecretFacts.Origin == nil {
			return o.Deployed
		}
	}
	return p.Host.SecretFacts.Origin
}

// behindOnSecrets says why our revision may lack that deploy's changes; empty if it has them.
func (p *Plan) behindOnSecrets() string {
	theirs := host.Origin{System: SecretsLineage, Deployed: p.SecretsOrigin()}
	if theirs.Deployed == nil {
		return ""
	}
	refuse, why := verdict.Undoes(verdict.Replacement{
		Theirs: theirs, Ancestry: p.Lineage[SecretsLineage].Ancestry, We: p.Source.Deployer, Revision: p.Source.Revisions[p.Node.Name],
	})
	if !refuse {
		return ""
	}
	return "the host's secrets were " + theirs.String() + "; " + why
}

// SparedSecrets are those that the verb secrets leaves to a colleague, so that it can repair or renew others from an old checkout.
func (p *Plan) SparedSecrets() []string {
	versioned := p.versionedSecrets()
	hasOtherWork := len(p.secretsIn(host.SecretMissing, host.SecretUnproven, host.SecretChanged, host.SecretExtra)) > len(versioned)
	// A job that renews a value finds it unchanged on most days.
	mayRenew := slices.ContainsFunc(p.secretsIn(host.SecretSame), func(name string) bool { return !p.Node.Secrets[name].InFlake() })
	if p.Goal != GoalSecrets || !(hasOtherWork || mayRenew) || p.mayOverwrite() || p.behindOnSecrets() == "" {
		return nil
	}
	return versioned
}

// overwritesSecrets ends a deploy that would undo somebody else's change of the secrets.
func (p *Plan) overwritesSecrets() *verdict.Decision {
	names := strings.Join(p.versionedSecrets(), ", ")
	switch why := p.behindOnSecrets(); {
	case names == "" || why == "":
	case p.mayOverwrite():
		p.note("overwriting " + names + ": " + why)
	case len(p.SparedSecrets()) > 0:
		p.note("warning: not replacing or removing " + names + " without --overwrite: " + why)
	default:
		end := refuses("it would replace or remove "+names+", but "+why, cause.OthersWork)
		end.Cause.Subject = p.Source.Repository
		return end
	}
	return nil
}

// SecretsStamp is what the host remembers about who has changed its secrets. It is empty for a repair or a renewal.
func (p *Plan) SecretsStamp(now time.Time) string {
	if p.Source == nil || p.Rollback != nil || (p.behindOnSecrets() != "" && !p.mayOverwrite()) {
		return ""
	}
	declared := slices.Sorted(maps.Keys(p.Node.Secrets))
	adds := slices.ContainsFunc(declared, func(name string) bool { return !slices.Contains(p.Host.SecretFacts.Declared, name) })
	// An earlier try may have placed the new value already.
	finishes := p.Host.OldSecrets != "" && slices.ContainsFunc(declared, func(name string) bool { return p.Node.Secrets[name].InFlake() })
	if !adds && !finishes && len(p.versionedSecrets()) == 0 {
		return ""
	}
	stamp := host.Stamp{Deployer: p.Source.Deployer, Time: now.UTC().Truncate(time.Second), Revision: p.Source.Revisions[p.Node.Name]}
	return host.SecretsOriginLine(stamp, declared)
}

// undrainedNote warns that a change of secrets alone restarts units without the steps that precede an activation.
func (p *Plan) undrainedNote() string {
	replaced := slices.DeleteFunc(p.secretsIn(host.SecretChanged), func(name string) bool { return slices.Contains(p.SparedSecrets(), name) })
	units := p.UnitsNeeding(replaced)
	var skipped []string
	for _, step := range p.Node.Before {
		isDue := slices.ContainsFunc(p.Before, func(due nodemap.Step) bool { return due.Name == step.Name })
		if step.Acts() && step.Put == nil && step.Get == nil && !isDue {
			skipped = append(skipped, fmt.Sprintf("%q", step.Name))
		}
	}
	if p.AsWanted == "" || p.NoSteps || len(units) == 0 || len(skipped) == 0 {
		return ""
	}
	return fmt.Sprintf("a change of secrets alone restarts %s without running %s; to drain the host first, use apply, and give the steps that drain and return it `always = true`",
		strings.Join(units, ", "), strings.Join(skipped, ", "))
}
