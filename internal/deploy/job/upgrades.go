package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// UpgradeMoves pairs each system that the host may return to with those that will have run since. For the verb rollback, it
// pairs the running system with the target.
func (p *Plan) UpgradeMoves() (all []Move) {
	h := p.Host
	if p.Node.NoSystem || p.Work == steps.Nothing || p.Goal == GoalSecrets || !p.Goal.ChangesHosts() {
		return nil
	}
	add := func(from, to string) {
		if move := (Move{From: from, To: to}); from != "" && to != "" && from != to && !slices.Contains(all, move) {
			all = append(all, move)
		}
	}
	add(h.Running, p.ToRun())
	if p.Rollback != nil {
		return all
	}
	add(p.OldSystem(), p.ToRun())
	if verdict.Unproven(h) {
		for _, since := range slices.Concat(h.Unproven.Systems, []string{h.Running, p.ToRun()}) {
			add(h.Unproven.Before, since)
		}
	}
	// After a failed step or a test, the default is still the earlier system. A failed trial boot starts the default, too.
	mayReturnToDefault := p.Trial.On || !h.LinkOrder.Staged
	if mayReturnToDefault && h.BaseOf(h.Running) != h.Profile && h.Profile != p.ToBoot() {
		add(h.Profile, p.ToRun())
	}
	return all
}
