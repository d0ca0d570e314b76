package upgrades

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// This file has the rules for steps with onUpgrade, which the code calls backups.

// need says whether a backup must run.
type need int

const (
	notNeeded need = iota
	needed
	// undecided counts as needed, until the systems have been compared.
	undecided
)

// needOf decides about one backup. It must run if nobody can tell.
func (p Plan) needOf(step nodemap.Step) need {
	in := p.in
	returns := slices.Contains([]string{in.Running, in.StartingPoint, in.LastGood}, in.Next)
	switch {
	case !in.TakesBackups || in.Work != steps.Change:
		return notNeeded
	case !in.HasSystem: // profiles can't be compared
		return needed
	case in.Running == "" || returns:
		return notNeeded
	case p.NeedsComparison:
		return undecided
	case in.Comparison.Failure != nil || slices.ContainsFunc(in.Comparison.Leaving, func(l Leaving) bool { return l.concerns(step) }):
		return needed
	}
	return notNeeded
}

// concerns reports whether a backup names the service. The wildcard stands only for services with data.
func (l Leaving) concerns(step nodemap.Step) bool {
	return slices.ContainsFunc(step.OnUpgrade, func(glob string) bool {
		return nodemap.MatchService(glob, l.Service) && (l.KeepsData || glob != nodemap.AnyService)
	})
}

// WithDueBackups leaves the other backups out of a node.
func (p Plan) WithDueBackups(node nodemap.Node) nodemap.Node {
	node.Before = slices.DeleteFunc(slices.Clone(node.Before), func(step nodemap.Step) bool {
		return step.IsBackup() && p.needOf(step) == notNeeded
	})
	return node
}

// Foresee is [steps.Foresee], with onUpgrade as the condition of each backup that isn't known to be needed.
func (p Plan) Foresee(node nodemap.Node, answers map[string]steps.Seen) []steps.Planned {
	node.Before = slices.Clone(node.Before)
	seen := map[string]steps.Seen{}
	maps.Copy(seen, answers)
	var waiting []string
	for i, step := range node.Before {
		if !step.IsBackup() {
			continue
		}
		switch p.needOf(step) {
		case needed:
			continue
		case undecided:
			seen[step.Name] = steps.Seen{}
			waiting = append(waiting, step.Name)
		case notNeeded:
			seen[step.Name] = steps.Seen{Guard: &steps.Answer{}}
		}
		node.Before[i].When = &nodemap.Check{Name: steps.DescribeUpgrade(step.OnUpgrade)}
	}
	all := steps.Foresee(node, p.in.Work, seen)
	for i, step := range all {
		if slices.Contains(waiting, step.Name) {
			all[i].Saw = "the build, which shows the upgrades"
		}
	}
	return all
}
