package job

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the rules for steps with onUpgrade, which the code calls backups.

// HasBackups reports whether the job may take such a step.
func (j *Job) HasBackups() bool {
	return j.Goal.ChangesHosts() && j.HasSteps() && j.Policy.TakesBackups && slices.ContainsFunc(j.Node.Before, nodemap.Step.IsBackup)
}

// backupIsDue reports whether a step with onUpgrade must run. It does if nobody can tell. isSettled is false until the systems
// have been compared.
func (p *Plan) backupIsDue(step nodemap.Step) (isDue, isSettled bool) {
	switch {
	case !p.Policy.TakesBackups || p.Work != steps.Change:
		return false, true
	case p.Node.NoSystem: // profiles can't be compared
		return true, true
	case p.Host.Running == "" || slices.Contains([]string{p.Host.Running, verdict.StartingPoint(p.Host, ""), p.Assessment.LastGood}, p.ToRun()):
		return false, true
	case !p.KnowsUpgrades():
		return true, false
	}
	return p.Comparison.Failure != "" || slices.ContainsFunc(p.Comparison.Leaving, func(l Leaving) bool {
		return slices.ContainsFunc(step.OnUpgrade, func(glob string) bool {
			return nodemap.MatchService(glob, l.Service) && (l.KeepsData || glob != nodemap.AnyService)
		})
	}), true
}

// withDueBackups leaves the other backups out of a node.
func (p *Plan) withDueBackups(node nodemap.Node) nodemap.Node {
	node.Before = slices.DeleteFunc(slices.Clone(node.Before), func(step nodemap.Step) bool {
		if !step.IsBackup() {
			return false
		}
		isDue, _ := p.backupIsDue(step)
		return !isDue
	})
	return node
}

// foreseeSteps treats onUpgrade as the condition of each backup that isn't known to be due.
func (p *Plan) foreseeSteps(node nodemap.Node) []steps.Planned {
	node.Before = slices.Clone(node.Before)
	seen, unsettled := map[string]steps.Seen{}, map[string]bool{}
	maps.Copy(seen, p.Steps)
	for i, step := range node.Before {
		if !step.IsBackup() {
			continue
		}
		switch isDue, isSettled := p.backupIsDue(step); {
		case !isSettled:
			seen[step.Name] = steps.Seen{}
			unsettled[step.Name] = true
		case !isDue:
			seen[step.Name] = steps.Seen{Guard: &steps.Answer{}}
		default:
			continue
		}
		node.Before[i].When = &nodemap.Check{Name: steps.DescribeUpgrade(step.OnUpgrade)}
	}
	all := steps.Foresee(node, p.Work, seen)
	for i, step := range all {
		if unsettled[step.Name] {
			all[i].Saw = "the build, which shows the upgrades"
		}
	}
	return all
}

// BackupWarnings point out the backups that won't run although their author probably expects that.
func (p *Plan) BackupWarnings() (all []string) {
	for _, step := range p.Node.Before {
		unmatched := slices.DeleteFunc(slices.Clone(step.OnUpgrade), func(glob string) bool {
			return glob == nodemap.AnyService || slices.ContainsFunc(p.Comparison.Services, func(name string) bool { return nodemap.MatchService(glob, name) })
		})
		if len(unmatched) > 0 && p.HasBackups() && p.Comparison.Services != nil {
			all = append(all, fmt.Sprintf("onUpgrade of the step %q matches no service: %s", step.Name, strings.Join(unmatched, ", ")))
		}
		if step.IsBackup() && p.Goal == GoalBoot && !p.MakesRun() && p.SystemDue && p.Policy.TakesBackups {
			all = append(all, fmt.Sprintf("the step %q doesn't run for a boot entry alone; to make that backup, reboot with apply --reboot", step.Name))
		}
	}
	return all
}
