package job

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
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

// wayBack says for the verb plan what the host returns to if its activation or its units fail; empty if it stays.
func (p *Plan) wayBack() string {
	switch {
	case p.Secrets.ReplacesValues && p.Secrets.RollBackAlone(cmp.Or(p.Host.OldSecrets, p.Host.Running)) && p.Takes(Restart) && (p.GoesBack() || p.HasStepThatGoesBack()):
		return "secrets"
	case p.GoesBack() && p.Work != steps.Nothing && p.Activates && p.OldSystem() != "":
		return "system"
	}
	return ""
}
