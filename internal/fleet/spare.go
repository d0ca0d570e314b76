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
	name := t.job.Node.Name
	isNamed := slices.Contains(r.fleet.Replicas.Named, name)
	standing, risk := r.judgeChange(ctx, t, wanted, isLocked, isNamed)
	if risk != nil && t.restarts == nil { // only now is it worth comparing the systems, and reading the replicas again
		t.restarts = t.ForeseeRestarts(ctx)
		standing, risk = r.judgeChange(ctx, t, freshness{since: time.Now(), sparesSilent: true, evenInRollback: true}, isLocked, isNamed)
	}
	if risk == nil || !isNamed {
		return standing.Obstacles, risk
	}
	if isLocked {
		r.warn(name, risk.String())
	}
	return standing.Obstacles, nil
}

// judgeChange is one attempt of [Run.askForChange].
func (r *Run) judgeChange(ctx context.Context, t *task, wanted freshness, isLocked, isNamed bool) (standing rollout.Standing, risk *rollout.Risk) {
	l, name := r.ledger, t.job.Node.Name
	if obstacles := l.ownObstacles(name, changing); obstacles != nil {
		return rollout.Standing{Obstacles: obstacles}, nil
	}
	l.decide(ctx, []string{name}, changing, wanted, func(all []rollout.Replica) {
		standing = l.budget.Standing(name, all, false)
		if !standing.TakesRoom {
			return
		}
		risk = l.budget.Risk(name, all, t.mayRestart)
		if risk != nil && risk.IsEarly && (isNamed || r.lockstep()) { // it would go anyway, or can't wait for its own batch
			risk = nil
		}
		acceptsRisk := isNamed && t.restarts != nil
		if rep := l.byName[name]; rep != nil && isLocked && (risk == nil || acceptsRisk) {
			rep.progress = changing
		}
	})
	return standing, risk
}

// releaseBrokenReplicas lets them go before the healthy partners that they depend on, in a rollback. In lockstep that would put
// both into one batch.
func (r *Run) releaseBrokenReplicas(ctx context.Context) {
	l := r.ledger
	if l == nil || !l.inRollback || r.lockstep() {
		return
	}
	name := func(t *task) string { return t.job.Node.Name }
	isReplica := func(t *task) bool { return l.byName[name(t)] != nil }
	if !slices.ContainsFunc(r.counted, func(t *task) bool { return isReplica(t) && slices.ContainsFunc(t.awaits, isReplica) }) {
		return
	}
	l.decide(ctx, nil, starting, freshness{}, func(all []rollout.Replica) {
		for _, t := range r.counted {
			t.awaits = rollout.StillAwaited(l.budget, t, name, func(t *task) []*task { return t.awaits }, all)
		}
	})
}

// mayRestart is true for every unit until the node's rollback has been foreseen.
func (t *task) mayRestart(unit string) bool { return t.restarts == nil || t.restarts(unit) }
