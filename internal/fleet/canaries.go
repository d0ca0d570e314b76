package fleet

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file cuts a run into waves. Only a node's result shows whether it has tested the change, so the first nodes go as
// canaries until enough of them have.

func (r *Run) missingCanaries() int { return r.tested.Missing(r.fleet.Rollout) }

// canaries are the nodes whose failure stops the rollout.
func (r *Run) canaries() []*task {
	return slices.DeleteFunc(slices.Clone(r.counted), func(t *task) bool { return !t.isCanary })
}

// nextWave returns the wave after the current one, and marks its canaries.
func (r *Run) nextWave(ctx context.Context) rollout.Wave {
	policy, from := r.fleet.Rollout, r.current.To
	if r.stopReason(ctx) != "" {
		return policy.NextWave(from, len(r.counted), 0)
	}
	if r.missingCanaries() > 0 && from > 0 && !r.lockstep() { // many more hosts may be up to date
		for _, t := range r.counted[from:min(from+rollout.MostSought, len(r.counted))] {
			if t.foregone == nil && !t.isSought {
				t.isSought = true
				r.closing.Go(func() { r.fleet.probe(t) })
			}
		}
	}
	wave, areCanaries := r.tested.NextWave(policy, from, len(r.counted), func(place int) bool { return r.counted[place].keepsItsSystem() })
	for _, t := range r.counted[wave.From:wave.To] {
		t.isCanary = areCanaries
	}
	return wave
}

// keepsItsSystem waits for the probe that [Run.nextWave] has begun, and reports whether that needs no new system or profile.
func (t *task) keepsItsSystem() (keeps bool) {
	if t.isSought {
		<-t.early.probed.done
		t.whileWaiting(func() { keeps = t.Record.End() == nil && t.Record.Plan().IsUpToDate })
	}
	return keeps
}

// countCanaries counts those of a wave that has ended, and reports whether the rollout pauses after it.
func (r *Run) countCanaries(wave []*task) (pauses bool) {
	policy, before := r.fleet.Rollout, r.tested
	if !wave[0].isCanary {
		return r.missingCanaries() == 0 || policy.Batch > 0
	}
	for _, t := range wave {
		r.tested.Count(policy, t.effectAsCanary())
	}
	return r.missingCanaries() == 0 || (!before.HaveTestedUpdates(policy) && r.tested.HaveTestedUpdates(policy))
}

// effectAsCanary says what a node that has ended has tested.
func (t *task) effectAsCanary() rollout.Effect {
	switch v := t.result.Verdict; {
	case t.isRepair:
		return rollout.NoEffect
	case t.watcher != nil && t.watcher.ResumesRevision(), v == verdict.Updated && t.job.Goal == job.GoalSecrets:
		return rollout.Switches
	case v == verdict.Updated:
		return rollout.Updates
	case v != verdict.Unchanged && v.Good():
		return rollout.Switches
	}
	return rollout.NoEffect
}

// markIfWatched has the node's host remember its watch as unfinished, if the rollout will wait for that watch.
func (r *Run) markIfWatched(t *task) {
	policy := r.fleet.Rollout
	gatesOthers := r.current.To < len(r.counted) && (t.isCanary || (policy.MaxFailures.Given && policy.Pause > 0))
	if (gatesOthers || policy.Watch > 0) && t.job.CanBeWatched() && t.Record.End() == nil {
		t.Record.Add(record.Watched{})
	}
	if (len(r.counted) > 1 || policy.Watch > 0) && t.Record.End() == nil {
		t.Record.Add(record.ReadLater{})
	}
}

// failsAsCanary reports whether a failure stops a rollout that still lacks canaries. A host that is down has tested nothing. It only
// counts if the order makes it a canary, as for a staging machine, or if an earlier try of this change may have cut it off.
func (f *Fleet) failsAsCanary(node string, place int, v verdict.Verdict) bool {
	return v != verdict.Unreachable || place < f.Rollout.Canary || (f.Lockout != nil && f.Lockout(node).Verdict != "")
}

func (r *Run) stopsAsCanary(t *task, v verdict.Verdict) bool {
	return t.isCanary && r.fleet.failsAsCanary(t.job.Node.Name, t.place, v)
}

// bypassCanary offers a deploy of the nodes behind a failed canary, unless this run's change may be what has broken it.
func (r *Run) bypassCanary(t *task, v verdict.Verdict) []report.Command {
	if v.Good() || t.isUnwell || !r.stopsAsCanary(t, v) || t.place+1 == len(r.counted) {
		return nil
	}
	isUnhealthy := v == verdict.Degraded || v == verdict.AfterFailed
	brokeEarlier := t.watcher != nil && t.watcher.Resumes() && !t.watcher.ResumesRevision()
	if !isUnhealthy || !brokeEarlier {
		return r.fleet.goOnWithout(v, []string{t.job.Node.Name})
	}
	return r.fleet.Call.DeployOnly(nodeNames(r.counted[t.place+1:]), t.job.Node.Name)
}

// goOnWithout offers a deploy without the nodes that have stopped it, for one whose host is down.
func (f *Fleet) goOnWithout(v verdict.Verdict, nodes []string) []report.Command {
	if v != verdict.Unreachable || !f.policy().WaitsForOtherNodes {
		return nil
	}
	return f.Call.GoOnWithout(nodes)
}
