package job

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gives package upgrades its inputs.

// HasBackups reports whether the job may take a step with onUpgrade.
func (j *Job) HasBackups() bool {
	takesSteps := j.Goal.ChangesHosts() && j.HasSteps()
	return takesSteps && j.Policy.TakesBackups && slices.ContainsFunc(j.Node.Before, nodemap.Step.IsBackup)
}

func (p *Plan) decideUpgrades() upgrades.Plan {
	h := p.Host
	stepKeepsUpgrades := p.Job.HasSteps() && slices.ContainsFunc(p.Node.After, func(step nodemap.Step) bool { return step.UnlessUpgraded })
	in := upgrades.Input{
		Work: p.Work, HasSystem: !p.Node.NoSystem, MovesSystem: p.Goal != GoalSecrets && p.Goal.ChangesHosts(),
		Running: h.Running, Next: p.ToRun(), LastGood: p.Assessment.LastGood, StartingPoint: verdict.StartingPoint(h, ""),
		FailedInWatch: len(p.ReplacedFailures()) > 0,
		MayBeUndone:   p.Policy.MayBeUndone, OldSystem: p.OldSystem(),
		KeepsUpgrades: stepKeepsUpgrades || (p.GoesBack() && p.Settings.KeepsUpgrades()),
		Before:        p.Node.Before, TakesBackups: p.Policy.TakesBackups, HasBackups: p.HasBackups(),
		OnlyMakesBootEntry: p.Goal == GoalBoot && !p.MakesRun() && p.SystemDue,
		Comparison:         p.Comparison,
	}
	if verdict.Unproven(h) {
		in.Unproven = h.Unproven
	}
	// After a failed step or a test, the default is still the earlier system. A failed trial boot starts the default, too.
	mayReturnToDefault := p.Trial.On || !h.LinkOrder.Staged
	if mayReturnToDefault && h.Profile != h.BaseOf(h.Running) && h.Profile != p.ToBoot() {
		in.OldDefault = h.Profile
	}
	if target := p.Rollbacks.System; target != nil {
		in.Direction = upgrades.ToEarlier
		if target.History.IsLater(p.Destination.Generation, h.Generation) {
			in.Direction = upgrades.ToLater
		}
	}
	return upgrades.Decide(in)
}

// DescribeUpgrades fills in the record of the verb plan.
func (p *Plan) DescribeUpgrades(out *report.Planned) {
	var alwaysRollBack []string
	if p.GoesBack() && !p.Settings.KeepsUpgrades() {
		alwaysRollBack = append(alwaysRollBack, "the node")
	}
	for _, step := range p.After {
		if step.GoBack && !step.UnlessUpgraded && !p.Steps[step.Name].Skipped() {
			alwaysRollBack = append(alwaysRollBack, fmt.Sprintf("the step %q", step.Name))
		}
	}
	if !p.MakesRun() {
		alwaysRollBack = nil
	}
	p.Upgrades.Describe(out, alwaysRollBack)
}
