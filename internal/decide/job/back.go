package job

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// GoesBack reports whether a failed activation or failed units send the host back. They don't in a rollback, which would
// return to the system that the operator rejects.
func (j *Job) GoesBack() bool { return j.Settings.GoesBack() && j.Policy.MayBeUndone }

// HasStepThatGoesBack reports whether the node has a step with goBack that no guard is known to exclude.
func (p *Plan) HasStepThatGoesBack() bool {
	return !p.NoSteps && slices.ContainsFunc(p.Node.After, func(step nodemap.Step) bool {
		guard := p.Steps[step.Name].Guard
		return step.GoBack && (guard == nil || guard.Holds)
	})
}

// rotates reports whether the deploy replaces the text of a secret, or goes on with one that did.
func (p *Plan) rotates() bool {
	changed := func(s host.Secret) bool { return s.State == host.SecretChanged }
	return p.SecretsDue && p.Policy.ReplacesSecrets && (p.Host.HasOldSecrets() || slices.ContainsFunc(p.Host.Secrets, changed))
}

// RestoresSecrets reports whether a rollback brings back the secrets that the host has kept for the system that it goes to.
func (p *Plan) RestoresSecrets() bool {
	return p.Policy.RestoresSecrets && p.Activates && !p.Reboot.IsDue() && p.Host.OldSecrets != "" && p.Host.OldSecrets == p.ToRun()
}

// keepsBadSecrets refuses a rollback that would change nothing: its target is the running generation, for the
// sake of its old secrets, which a boot entry doesn't bring back, and a reboot loses.
func (p *Plan) keepsBadSecrets() *verdict.Decision {
	h := p.Host
	isPlainRollback := p.Policy.RestoresSecrets && p.Generation() == 0
	onlySecretsChanged := h.HasOldSecrets() && h.BaseOf(h.Running) == p.ToBoot()
	if !isPlainRollback || !onlySecretsChanged || !p.Goal.Boots() || p.RestoresSecrets() {
		return nil
	}
	return refuses("the last deploy changed only secrets; to restore the old ones, roll back without --goal and --reboot; to go to an earlier generation, use --to", 0)
}

// OnlySecretsGoBack reports whether a failure leaves the system where it is, on a host that has kept secrets for that one.
func (p *Plan) OnlySecretsGoBack(keptFor string) bool {
	return p.Work == steps.Nothing || p.OldSystem() == "" || keptFor == p.ToRun() && !p.Needs(verdict.ActActivate)
}

// wayBack says for the verb plan what the host returns to if its activation or its units fail; empty if it stays.
func (p *Plan) wayBack() string {
	switch {
	case p.rotates() && p.OnlySecretsGoBack(cmp.Or(p.Host.OldSecrets, p.Host.Running)) && p.Takes(Restart) && (p.GoesBack() || p.HasStepThatGoesBack()):
		return "secrets"
	case p.GoesBack() && p.Work != steps.Nothing && p.Activates && p.OldSystem() != "":
		return "system"
	}
	return ""
}
