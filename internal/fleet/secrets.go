package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// ExemptRepairs reads the hosts of the verb secrets, so that no stop rule holds back one that only lacks its secrets. If no host
// gets more than that, the rollout is just that of the flags. Call it before [Run.Deploy].
func (r *Run) ExemptRepairs(ctx context.Context, flags rollout.Policy) {
	policy := r.fleet.Rollout
	if r.fleet.Goal != job.GoalSecrets || policy == (rollout.Policy{Parallel: policy.Parallel}) {
		return
	}
	nodes := slices.DeleteFunc(slices.Clone(r.counted), func(t *task) bool { return t.foregone != nil || t.second() })
	changes := false
	for t, w := range r.readTargets(ctx, nodes, true) {
		p := w.Record.Plan()
		t.isRepair = p.Secrets.Due && !p.Secrets.ExceedsRepair && !p.Takes(job.Wait)
		changes = changes || p.Secrets.ExceedsRepair || p.Takes(job.Wait)
	}
	if !changes && ctx.Err() == nil {
		own := &r.fleet.Rollout
		own.Canary, own.MaxFailures = flags.Canary, flags.MaxFailures
		own.Pause, own.Watch = flags.Pause, flags.Watch
	}
}

// dropOldSecrets removes the old values that a host has kept for its watch.
func (r *Run) dropOldSecrets(ctx context.Context, t *task) {
	if !t.KeepsOldSecrets() {
		return
	}
	t.awaitClosed()
	if err := t.DropOldSecrets(ctx); err != nil {
		text := message.Of("old secrets are still on the host; the next deploy removes them: ", err)
		r.amend(t, report.Record{WatchNote: &report.WatchNote{Time: time.Now(), Node: t.job.Node.Name, Text: text}})
	}
	r.disconnect(t)
}
