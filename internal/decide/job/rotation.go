package job

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the rules for replacing and removing secrets. Filling in missing ones is a repair, and exempt from them.

// SecretsLineage is the key of the secrets in [Known.Lineage].
const SecretsLineage = "secrets"

// secretsIn names the secrets in these states, if the deploy deals with any.
func (p *Plan) secretsIn(states ...host.SecretState) (names []string) {
	for _, s := range p.Host.Secrets {
		if p.SecretsDue && p.Policy.ReplacesSecrets && slices.Contains(states, s.State) {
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

// secretsOrigin has the deploy whose secrets this one may undo, if there is one. Earlier releases recorded only that of the system.
func (p *Plan) secretsOrigin() host.Origin {
	theirs := host.Origin{System: SecretsLineage}
	if p.Source == nil || !p.Policy.ProtectsOthersWork || !p.PlacesSecrets() {
		return theirs
	}
	theirs.Deployed = p.Host.SecretFacts.Origin
	for _, o := range p.Host.Origins {
		if o.System == p.Host.Running && theirs.Deployed == nil && p.SecretsDue {
			theirs.Deployed = o.Deployed
		}
	}
	return theirs
}

// behindOnSecrets reports whether our revision may lack that deploy's changes.
func (p *Plan) behindOnSecrets() bool {
	theirs := p.secretsOrigin()
	if theirs.Deployed == nil {
		return false
	}
	refuse, _ := p.undoesSecrets(theirs)
	return refuse
}

// SparedSecrets are those that the verb secrets leaves to a colleague, so that it can repair or renew others from an old checkout.
func (p *Plan) SparedSecrets() []string {
	versioned := p.versionedSecrets()
	hasOtherWork := len(p.secretsIn(host.SecretMissing, host.SecretUnproven, host.SecretChanged, host.SecretExtra)) > len(versioned)
	// A job that renews a value finds it unchanged on most days.
	mayRenew := slices.ContainsFunc(p.secretsIn(host.SecretSame), func(name string) bool { return !p.Node.Secrets[name].InFlake() })
	if p.Goal != GoalSecrets || !(hasOtherWork || mayRenew) || p.mayOverwrite() || !p.behindOnSecrets() {
		return nil
	}
	return versioned
}

// overwritesSecrets ends a deploy that would undo somebody else's change of the secrets.
func (p *Plan) overwritesSecrets() *verdict.Decision {
	names, theirs := strings.Join(p.versionedSecrets(), ", "), p.secretsOrigin()
	if theirs.Deployed == nil {
		return nil
	}
	if values := p.replacedValues(host.SecretMissing, p.isRevoked); values != "" {
		p.noteReplaced("warning: the host lacks secrets, and would get " + values)
	}
	if names == "" {
		return nil
	}
	refuse, doubt := p.undoesSecrets(theirs)
	switch why := "the host's secrets were " + theirs.String() + "; " + doubt; {
	case !refuse:
		if doubt != "" {
			p.noteReplaced(why)
		}
	case p.mayOverwrite():
		p.noteReplaced("overwriting " + names + ": " + why)
	case len(p.SparedSecrets()) > 0:
		p.note("warning: not replacing or removing " + names + " without --overwrite: " + why)
	default:
		return p.protects(theirs, "it would replace or remove "+names+", but "+why)
	}
	return nil
}

// SecretsStamp is what the host remembers about who has changed its secrets. It is empty for a repair or a renewal.
func (p *Plan) SecretsStamp(now time.Time) string {
	if p.Source == nil || !p.Policy.ProtectsOthersWork || (p.behindOnSecrets() && !p.mayOverwrite()) {
		return ""
	}
	declared := slices.Sorted(maps.Keys(p.Node.Secrets))
	adds := slices.ContainsFunc(declared, func(name string) bool { return !slices.Contains(p.Host.SecretFacts.Declared, name) })
	// An earlier try may have placed the new value already.
	finishes := p.Host.OldSecrets != "" && slices.ContainsFunc(declared, func(name string) bool { return p.Node.Secrets[name].InFlake() })
	if !adds && !finishes && len(p.versionedSecrets()) == 0 {
		return ""
	}
	return p.secretsRecord(now)
}

// RotatedSecrets are those that the deploy adds, replaces or removes. Uploading one again after a reboot is no change, and
// neither is a new value from a command.
func (p *Plan) RotatedSecrets() []string {
	if p.Source == nil {
		return nil
	}
	facts := p.Host.SecretFacts
	names := p.secretsIn(host.SecretChanged, host.SecretExtra)
	for _, name := range p.secretsIn(host.SecretSame, host.SecretUnproven) {
		if slices.Contains(facts.Old, name) { // an earlier try has placed it
			names = append(names, name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool {
		return len(p.Node.Secrets[name].Command) > 0 || slices.Contains(p.SparedSecrets(), name)
	})
	for _, name := range p.secretsIn(host.SecretMissing, host.SecretUnproven) {
		// An old checkout leaves the record alone, so its secrets would count as new after each reboot.
		if !slices.Contains(facts.Declared, name) && !p.behindOnSecrets() {
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// RotationChange is the line for the host's history after the deploy with this id has changed these secrets.
func (p *Plan) RotationChange(id string, names []string) host.Change {
	run := cmp.Or(p.RunRecord, &host.RunRecord{ID: id, Time: p.At.UTC(), By: p.Source.Deployer})
	return host.Change{Deploy: id, System: p.ToBoot(), Purpose: host.ForSecrets, Run: run, Secrets: names}
}

func (p *Plan) secretsRecord(now time.Time) string {
	stamp := host.Stamp{Deployer: p.Source.Deployer, Time: now.UTC().Truncate(time.Second), Revision: p.Source.Revisions[p.Node.Name], Branch: p.Source.Branch}
	declared := slices.DeleteFunc(slices.Clone(p.Host.SecretFacts.Declared), func(name string) bool { return !p.isOthersSecret(name) })
	declared = slices.AppendSeq(declared, maps.Keys(p.Node.Secrets))
	slices.Sort(declared)
	return host.SecretsOriginLine(stamp, declared) + "\n" + host.CiphertextsLine(p.nextCiphertexts())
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
