package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
)

// askForChange returns the limits that keep a node from its first change or, in a rollback, the risk for which it is spared. If there is
// neither and the node has its lock, it counts as changing from now on.
func (r *Run) askForChange(ctx context.Context, t *task, wanted freshness, isLocked bool) (rollout.Obstacles, *rollout.Risk) {
	name, budget := t.job.Node.Name, r.ledger.budget
	isNamed := slices.Contains(r.fleet.Replicas.Named, name)
	var risk *rollout.Risk
	judge := func(all []rollout.Replica) rollout.Standing {
		standing := budget.Standing(name, all, false)
		risk = nil
		if standing.TakesRoom {
			risk = budget.Risk(name, all, t.mayRestart)
		}
		acceptsRisk := isNamed && t.restarts != nil
		standing.TakesRoom = standing.TakesRoom && isLocked && (risk == nil || acceptsRisk)
		return standing
	}
	standing := r.ledger.ask(ctx, name, changing, wanted, judge)
	if risk != nil && t.restarts == nil { // only now is it worth comparing the systems, and reading the replicas again
		t.restarts = t.ForeseeRestarts(ctx)
		standing = r.ledger.ask(ctx, name, changing, freshness{since: time.Now(), sparesSilent: true, evenInRollback: true}, judge)
	}
	if risk == nil || !isNamed {
		return standing.Obstacles, risk
	}
	if isLocked {
		r.warn(name, risk.String())
	}
	return standing.Obstacles, nil
}

// mayRestart is true for every unit until the node's rollback has been foreseen.
func (t *task) mayRestart(unit string) bool { return t.restarts == nil || t.restarts(unit) }
