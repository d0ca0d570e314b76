package job

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for the secrets that a rollback's target needs and the host lacks.

// RollsBackLive reports whether the plan is that of a rollback without a reboot. It replaces no secret with the map's, and removes none.
func (p *Plan) RollsBackLive() bool { return p.rollsBackSystem() && p.Activates && !p.Reboot.IsDue() }

// secretAt returns the name of the secret with this path.
func (p *Plan) secretAt(file string) string {
	for _, name := range slices.Sorted(maps.Keys(p.Node.Secrets)) {
		if p.Node.SecretFile(name) == file {
			return name
		}
	}
	return path.Base(file)
}

// LostSecrets are the node's secrets that such a rollback finds missing. Without a map, only the target's services can name them.
func (p *Plan) LostSecrets() (names []string) {
	if !p.RollsBackLive() {
		return nil
	}
	for _, file := range p.Host.SecretFacts.Missing {
		names = append(names, p.secretAt(file))
	}
	for _, use := range p.Host.SecretFacts.Uses {
		hasFailed := slices.Contains(p.Host.FailedUnits, use.Unit) || slices.Contains(p.Host.Restarting, use.Unit)
		if use.Missing && !use.Idle && (hasFailed || p.Rollback.NoMap || p.NoSecrets) {
			names = append(names, p.secretAt(use.File))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// RefillsSecrets reports whether the rollback places those of them that it can read, or starts the units after an earlier try.
func (p *Plan) RefillsSecrets() bool {
	return !p.NoSecrets && p.RollsBackLive() && (len(p.LostSecrets()) > 0 || p.Host.SecretFacts.UnfinishedRefill)
}

// UnitsNeeding returns the units of a rollback's target that need one of these secrets.
func (p *Plan) UnitsNeeding(secrets []string) (units []string) {
	for _, name := range secrets {
		units = append(units, p.Node.Secrets[name].Restart...)
	}
	for _, use := range p.Host.SecretFacts.Uses {
		if slices.Contains(secrets, p.secretAt(use.File)) {
			units = append(units, use.Unit)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(units)))
}

// lostSecretsNote names the missing secrets that the rollback doesn't try to place.
func (p *Plan) lostSecretsNote() string {
	var names []string
	if p.NoSecrets {
		names = p.LostSecrets()
	}
	for _, use := range p.Host.SecretFacts.Uses {
		name := p.secretAt(use.File)
		lostInReboot := p.Reboot.IsDue() && len(p.Undeclared([]string{name})) > 0
		staysMissing := (use.Missing && p.RollsBackLive()) || lostInReboot
		if staysMissing && !slices.Contains(p.LostSecrets(), name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "these secrets stay missing: " + p.DescribeNeeds(names)
}

// DescribeNeeds lists secrets with their units, such as "token (for app.service)".
func (p *Plan) DescribeNeeds(secrets []string) string {
	var all []string
	for _, name := range secrets {
		if units := p.UnitsNeeding([]string{name}); len(units) > 0 {
			name += " (for " + strings.Join(units, ", ") + ")"
		}
		all = append(all, name)
	}
	return strings.Join(all, ", ")
}

// targetLacksSecrets refuses a rollback whose target needs a secret that neither the host nor the map has. A service that is
// already down without it gets no worse, and one that the rollback doesn't start leaves time to bring the secret back.
func (p *Plan) targetLacksSecrets() *verdict.Decision {
	h := p.Host
	reboots := p.Reboot.IsDue()
	if h.BaseOf(h.Running) == p.ToBoot() && !reboots {
		return nil
	}
	needed := slices.Clone(h.ChosenNeeds.All)
	if p.RollsBackLive() {
		needed = slices.DeleteFunc(slices.Clone(h.ChosenNeeds.Missing), func(name string) bool {
			return p.RestoresSecrets() && slices.Contains(h.SecretFacts.Old, name)
		})
	}
	needed = slices.DeleteFunc(needed, p.onlyIdleUnitsNeed)
	for _, use := range h.SecretFacts.Uses {
		wouldBreak := !use.Awaited && !use.Idle && !p.Node.Ignores(use.Unit)
		if (use.Missing || reboots) && wouldBreak {
			needed = append(needed, p.secretAt(use.File))
		}
	}
	names := slices.Compact(slices.Sorted(slices.Values(p.Undeclared(needed))))
	if len(names) == 0 {
		return nil
	}
	end := refuses("the rollback's target would lack secrets that the node map doesn't declare: "+p.DescribeNeeds(names), cause.RollbackSecrets)
	end.Cause.Subject = p.mapOfTarget()
	return end
}

func (p *Plan) onlyIdleUnitsNeed(secret string) bool {
	uses := slices.DeleteFunc(slices.Clone(p.Host.SecretFacts.Uses), func(use host.SecretUse) bool { return p.secretAt(use.File) != secret })
	return len(uses) > 0 && !slices.ContainsFunc(uses, func(use host.SecretUse) bool { return !use.Idle })
}

// mapOfTarget refers to the node map at the commit from which the rollback's target was deployed; empty if that is unknown.
func (p *Plan) mapOfTarget() string {
	deploy, _ := verdict.SystemHistory(p.Host).DeployOf(p.ToBoot())
	if p.Source == nil || p.Source.MapAt == nil || deploy.Run == nil || !(&host.Revision{Commit: deploy.Run.Commit}).Valid() {
		return ""
	}
	return p.Source.MapAt(deploy.Run.Commit)
}

// DescribeOldSecrets names those that the host has kept.
func (p *Plan) DescribeOldSecrets() string {
	const text = "the secrets from before a failed or unfinished deploy"
	if len(p.Host.SecretFacts.Old) == 0 {
		return text
	}
	return text + ": " + p.DescribeNeeds(p.Host.SecretFacts.Old)
}
