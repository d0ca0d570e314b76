package job

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// hasNoSecretsToPlace reports whether a run of secrets alone has nothing to do, whatever another deploy does meanwhile:
// neither the node nor its host has any.
func (p *Plan) hasNoSecretsToPlace() bool {
	return p.Goal == GoalSecrets && len(p.Node.Secrets) == 0 && len(p.Host.Secrets) == 0 && !p.Host.SecretsOpen
}

// describeSecrets says how the host's secrets differ from what is wanted.
func (p *Plan) describeSecrets() string {
	if p.RestoresSecrets() {
		return "still has " + p.DescribeOldSecrets()
	}
	if p.RefillsSecrets() {
		if len(p.LostSecrets()) == 0 {
			return "an earlier rollback has placed secrets, and did not finish"
		}
		return "lacks these secrets: " + p.DescribeNeeds(p.LostSecrets())
	}
	var all []string
	for _, difference := range p.Differences {
		if difference.Action() == verdict.ActSecrets {
			all = append(all, difference.String())
		}
	}
	return cmp.Or(strings.Join(all, "; "), "its secrets are written again")
}

// changedSecrets are those of the host that the deploy changes.
func (p *Plan) changedSecrets() []report.PlannedSecret {
	var all []report.PlannedSecret
	states := slices.Clone(p.Host.Secrets)
	if p.RestoresSecrets() {
		for _, name := range p.Host.SecretFacts.Old {
			states = append(states, host.Secret{Name: name, State: host.SecretChanged})
		}
	}
	if p.RefillsSecrets() {
		for _, name := range p.LostSecrets() {
			states = append(states, host.Secret{Name: name, State: host.SecretMissing})
		}
	}
	for _, s := range states {
		if p.SecretsDue && s.State != host.SecretSame {
			all = append(all, report.PlannedSecret{Secret: s, Restart: p.Node.Secrets[s.Name].Restart})
		}
	}
	return all
}

// sharedSecretsNote names the secrets that our map has dropped, and another has not; empty if there are none.
func (p *Plan) sharedSecretsNote() string {
	kept := p.Undeclared(p.Host.SecretFacts.OutdatedClaims)
	if len(kept) == 0 {
		return ""
	}
	return "these secrets stay, because another map has declared them too: " + strings.Join(kept, ", ")
}

// isOthersSecret reports whether the host has a secret that the node neither declares nor removes.
func (p *Plan) isOthersSecret(name string) bool {
	isCompared := slices.ContainsFunc(p.Host.Secrets, func(s host.Secret) bool { return s.Name == name })
	return !isCompared && slices.Contains(p.Host.SecretFacts.Present, name)
}

// SecretsLostSince names the node's secrets that the host had when the deploy left it, and lacks now.
func (p *Plan) SecretsLostSince(left, now host.Host) (names []string) {
	for _, file := range now.SecretFacts.Missing {
		if name := p.secretAt(file); p.PlacesSecrets() || slices.Contains(left.SecretFacts.Present, name) {
			names = append(names, name)
		}
	}
	return names
}

// LeavesSecrets reports whether the host's secrets are not compared with the node's.
func (o *Options) LeavesSecrets() bool { return o.NoSecrets || o.SecretsUnknown }

// AnswersForOldSecrets reports whether the activation counts the units that have failed with an earlier deploy's secrets. That
// is so with --no-secrets. Other deploys restart and judge them later, and a rollback must not be held up.
func (j *Job) AnswersForOldSecrets() bool {
	return j.LeavesSecrets() && j.Policy.ReplacesSecrets && !j.AcceptDegraded
}

// lacksSecrets refuses a deploy that would take a service's secret away, or bring a system without its secrets. A system
// names those that its services need (nix/secrets.nix). Without one, systemd skips these services, and no unit fails.
func (p *Plan) lacksSecrets() *verdict.Decision {
	h, needed := p.Host, strings.Fields(p.toActivate().Secrets)
	switch {
	case p.NoSecrets:
		return nil
	case p.Goal == GoalSecrets: // one that is missing already must not hold back the others
		needed = slices.DeleteFunc(slices.Clone(h.Needs.All), func(name string) bool {
			return slices.Contains(h.Needs.Missing, name) || slices.Contains(p.SparedSecrets(), name)
		})
	case !p.startsSystem() && !p.Goal.Boots():
		return nil
	case p.Policy.RestoresSecrets:
		return p.targetLacksSecrets()
	}
	if p.SecretsUnknown {
		return p.hostLacksSecrets(needed)
	}
	if names := p.Undeclared(needed); len(names) > 0 {
		return refuses("the system's services need secrets that the node map doesn't declare: "+strings.Join(names, ", "), cause.UndeclaredSecrets)
	}
	return nil
}

// hostLacksSecrets is the same rule for a run that has only the secrets that are already on the host.
func (p *Plan) hostLacksSecrets(needed []string) *verdict.Decision {
	present, problem := p.Host.SecretFacts.Present, "the host lacks"
	if p.Reboot.IsDue() && len(present) > 0 {
		p.note("warning: the reboot clears these secrets, which only their node map can upload again: " + strings.Join(present, ", "))
		present, problem = nil, "the host would lack after the reboot"
	}
	needed = slices.DeleteFunc(needed, func(name string) bool { return slices.Contains(present, name) })
	if len(needed) == 0 {
		return nil
	}
	return refuses("the system's services need secrets that "+problem+", and only a node map can upload them: "+strings.Join(needed, ", "), cause.UndeclaredSecrets)
}

// Undeclared are those of the secrets that the node doesn't have. Nobody can tell for an untrusted map.
func (j *Job) Undeclared(secrets []string) []string {
	return slices.DeleteFunc(slices.Clone(secrets), func(name string) bool {
		_, declared := j.Node.Secrets[name]
		return declared || len(j.Node.LeftOut) > 0
	})
}

// Lacking describes needed secrets that are missing; empty if there are none.
func Lacking(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "services can't start, because the host lacks these secrets: " + strings.Join(names, ", ")
}
