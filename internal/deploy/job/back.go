package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// GoesBack reports whether a failed activation or failed units send the host back. They don't in a rollback, which would
// return to the system that the operator rejects.
func (j *Job) GoesBack() bool { return j.Settings.GoesBack() && j.Rollback == nil }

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
	return p.SecretsDue && p.Rollback == nil && (p.Host.HasOldSecrets() || slices.ContainsFunc(p.Host.Secrets, changed))
}

// RestoresSecrets reports whether a rollback brings back the secrets that the host has kept for the system that it goes to.
func (p *Plan) RestoresSecrets() bool {
	return p.Rollback != nil && p.Activates && p.Reboot == "" && p.Host.OldSecrets != "" && p.Host.OldSecrets == p.ToRun()
}

// wayBack says for the verb plan what the host returns to if its activation or its units fail; empty if it stays.
func (p *Plan) wayBack() string {
	switch {
	case p.GoesBack() && p.Work != steps.Nothing && p.Activates && p.OldSystem() != "":
		return "system"
	case p.rotates() && (p.Work == steps.Nothing || p.OldSystem() == "") && p.Takes(Restart) && (p.GoesBack() || p.HasStepThatGoesBack()):
		return "secrets"
	}
	return ""
}
