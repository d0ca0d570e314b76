package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func (p *Plan) work() steps.Work {
	switch reboots := p.Reboot.IsDue(); {
	case p.IsUpToDate:
		return steps.Nothing
	case (reboots || p.Activates && p.Host.Running != p.ToRun()) && !p.interrupted():
		return steps.Change
	case p.changesProfiles() && !(p.interrupted() && p.Needs(verdict.ActBootEntry)): // else the system has changed already
		return steps.Change
	case reboots, p.Activates && p.Needs(verdict.ActActivate), p.ActivatesProfiles() && len(p.DueProfiles()) > 0:
		return steps.Repeat
	}
	return steps.Finish
}

// interrupted reports whether an earlier deploy has brought the host to the wanted system and not finished its
// steps. Those before the activation must not run again: a dump would replace that of the old database.
func (p *Plan) interrupted() bool {
	h := p.Host
	// After a reboot it may have ended before the specialisation.
	arrived := h.Running == p.ToRun() || h.Running == p.ToBoot() && verdict.Unproven(h) && h.Unproven.Before == p.ToRun()
	return arrived && slices.ContainsFunc(h.OpenSteps, func(s host.OpenStep) bool { return s.System == p.ToBoot() })
}

// dueSteps are those that the job takes if their `when` passes.
func (p *Plan) dueSteps() (before, after []nodemap.Step) {
	if !p.HasSteps() {
		return nil, nil
	}
	node := p.Upgrades.WithDueBackups(p.withRedone())
	return steps.Due(node, steps.Before, p.Work, p.Steps), steps.Due(node, steps.After, p.Work, p.Steps)
}

// withRedone is the node, whose steps before the activation are due in any case if another deploy has overwritten their work.
// So are the health checks that judge a changed secret.
func (p *Plan) withRedone() nodemap.Node {
	node := p.Node
	if p.Goal == GoalSecrets {
		node.Before, node.After = nil, nil
		for _, step := range p.Node.After {
			if p.judgesSecrets(step) {
				step.Always = true
				node.After = append(node.After, step)
			}
		}
		return node
	}
	node.Before = slices.Clone(node.Before)
	for i, step := range node.Before {
		node.Before[i].Always = step.Always || slices.ContainsFunc(p.Host.OpenSteps, func(s host.OpenStep) bool {
			return s.Name == step.Name && s.Part == host.Again
		})
	}
	node.After = slices.Clone(node.After)
	for i, step := range node.After {
		node.After[i].Always = step.Always || p.judgesSecrets(step)
	}
	return node
}

// HasSteps is [Job.HasSteps], but also counts the health checks with which the verb secrets judges a changed secret. That verb
// builds and copies nothing for them. In a step of another deploy it leaves the checks to that one.
func (p *Plan) HasSteps() bool {
	if p.Goal == GoalSecrets {
		return !p.NoSteps && !p.Nested && p.Secrets.ReplacesValues && len(p.Node.After) > 0
	}
	return p.Job.HasSteps()
}

// judgesSecrets reports whether a step after the activation is a health check that must pass once a secret is replaced. One
// that has failed before the change says nothing about the new secret, unless an earlier try has left a bad one on the host.
func (p *Plan) judgesSecrets(step nodemap.Step) bool {
	seen := p.Steps[step.Name]
	switch {
	case step.Acts() || !p.Secrets.ReplacesValues:
		return false
	case step.GoBack && p.Goal != GoalSecrets:
		return true
	case seen.Guard != nil && seen.Guard.Err != nil:
		return false
	case seen.Baseline == nil:
		return true
	}
	return seen.Baseline.Holds || (p.Host.HasOldSecrets() && seen.Baseline.Err == nil)
}

// Due are the steps of a part that the deploy takes if their guards hold.
func (p *Plan) Due(part steps.Part) []nodemap.Step {
	if part == steps.Before {
		return p.Before
	}
	return p.After
}

// Foreseen is what the deploy does about each step, by what is known now.
func (p *Plan) Foreseen() []steps.Planned {
	if !p.HasSteps() {
		return nil
	}
	all := p.Upgrades.Foresee(p.withRedone(), p.Steps)
	for i := range all {
		if step, _ := p.Step(all[i].Name); step.Acts() {
			all[i].Command = steps.DescribeAction(step)
		}
	}
	return all
}

// Unmet ends the deploy if a step would act on a frozen host, if a requirement fails, or if the steps would do something else
// than in the applied plan.
func (p *Plan) Unmet() *verdict.Decision {
	now := p.Foreseen()
	acts := func(s steps.Planned) bool {
		step, _ := p.Step(s.Name)
		return s.State == steps.Runs && step.Acts()
	}
	if refusal := p.Freeze.Refusal(freeze.Due{Steps: slices.ContainsFunc(now, acts)}); refusal != nil {
		return refusal
	}
	if planned, ok := p.Planned[p.Node.Name]; ok {
		compare := steps.Changed
		if p.Work == steps.Nothing { // perhaps because the plan was applied in part
			compare = steps.Unplanned
		}
		if why := compare(planned.Steps, now); why != nil {
			return ends(verdict.Stale, why)
		}
	}
	if why := steps.Refusal(now); why != nil {
		return ends(verdict.Unmet, why)
	}
	return nil
}

// Excluded reports whether a guard on the deployer may keep this node from a step with an undo. A host can invent an open
// step, and the undo would run a command or give it a secret that is meant for other nodes.
func (p *Plan) Excluded(name string) bool {
	step, _ := p.Step(name)
	guard := p.Steps[name].Guard
	return !step.Undo.IsZero() && step.GuardedByDeployer() && (guard == nil || guard.Err != nil || !guard.Holds)
}
