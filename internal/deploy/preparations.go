package deploy

import (
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// addPreparations tells the rules for dangers what this deploy does on the host before the switch, and what earlier ones have copied.
func (w *Worker) addPreparations(c *danger.Change) {
	plan := w.Record.Plan()
	states := map[string]steps.State{}
	if w.Next().Rank <= job.Before.Rank {
		for _, p := range plan.Foreseen() {
			if step, _ := plan.Step(p.Name); p.Part == steps.Before && (p.State == steps.Runs || p.State == steps.Later) {
				states[p.Name] = p.State
				c.Steps = append(c.Steps, step)
			}
		}
	}
	c.Modules = danger.ModulesOf(plan.Node)
	c.Modules.MayLackLibrary = plan.Source != nil && !plan.Source.HasLibrary
	for i, line := range c.Modules.Moves {
		c.Modules.Moves[i].IsDue = states[line.Step] == steps.Runs
		c.Modules.Moves[i].MayBeDue = states[line.Step] == steps.Later
	}
	for _, receipt := range plan.Host.Moves.InPlace() {
		if receipt.Postgres == "" {
			c.Modules.Earlier = append(c.Modules.Earlier, system.MoveLine{Units: receipt.Services, From: receipt.From, To: receipt.To})
		}
	}
	for name, secret := range plan.Node.Secrets {
		if plan.PlacesSecrets() && !secret.AfterActivation {
			c.Secrets = append(c.Secrets, plan.Node.SecretFile(name))
		}
	}
}
