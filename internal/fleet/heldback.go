package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file shows in a plan which nodes rollout.maxUnavailable would hold back.

// foreseeHeldBack corrects the plans of those nodes, and returns why each would not start, by name. Their plans keep the hosts'
// states, so that a saved plan can be applied once the replicas have recovered.
func (f *Fleet) foreseeHeldBack(ctx context.Context, tasks []*task, all []report.Planned) map[string]string {
	l := f.newLedger(nil)
	if l == nil || ctx.Err() != nil {
		return nil
	}
	defer l.close()
	changers := lists.Filter(tasks, func(t *task) bool {
		v := all[t.position].Verdict
		return (v == "" || v == verdict.Updated) && t.Record.Plan().NeedsRoom()
	})
	names, held := nodeNames(changers), map[string]string{}
	l.decide(ctx, names, changing, freshness{since: time.Now()}, func(replicas []rollout.Replica) {
		// A replica that changes gets the programs of its checks with its own copy.
		staying := slices.Clone(replicas)
		for i, replica := range staying {
			staying[i].Changing = slices.Contains(names, replica.Name)
		}
		for _, t := range changers {
			plan := &all[t.position]
			plan.Warnings = plan.Warnings.Add(l.budget.BlindSpots(plan.Node, staying)...)
		}
		if f.Rollout.Chosen() == rollout.Lockstep {
			held = l.refusedBatches(f.lockstepBatches(tasks, changers), replicas)
			return
		}
		for _, t := range changers {
			obstacles, isFinal := l.budget.Foresee(t.job.Node.Name, names, replicas)
			if plan := &all[t.position]; isFinal {
				held[plan.Node] = obstacles.String()
			} else if obstacles != nil {
				plan.Warnings = plan.Warnings.Add("it is held back until a deploy makes room: " + obstacles.String())
			}
		}
	})
	for i := range all {
		if why := held[all[i].Node]; why != "" {
			plan := &all[i]
			plan.Verdict, plan.Meaning = verdict.NotStarted, verdict.NotStarted.Row().Meaning
			plan.Reason, plan.Actions = message.Of(why), []verdict.Action{}
		}
	}
	return held
}

// refusedBatches returns why the nodes of a lockstep would not start, by name, if each batch that does start succeeds.
func (l *ledger) refusedBatches(batches [][]string, replicas []rollout.Replica) map[string]string {
	held := map[string]string{}
	for _, batch := range batches {
		refusal := l.budget.RefuseBatch(batch, replicas)
		for _, name := range batch {
			if refusal != "" {
				held[name] = refusal
			}
		}
		for i, replica := range replicas {
			if refusal == "" && slices.Contains(batch, replica.Name) {
				replicas[i].Reading = rollout.Reading{}
			}
		}
	}
	return held
}

// lockstepBatches names the changers that a lockstep would take together: a wave is split where nodes depend on each other.
func (f *Fleet) lockstepBatches(tasks, changers []*task) (batches [][]string) {
	counted := slices.DeleteFunc(slices.Clone(tasks), (*task).leftOut)
	missingCanaries := f.Rollout.Canary
	for from := 0; from < len(counted); {
		wave := f.Rollout.NextWave(from, len(counted), missingCanaries)
		for waiting := counted[wave.From:wave.To]; len(waiting) > 0; {
			later := lists.Filter(waiting, func(t *task) bool { return t.awaitsAny(waiting) })
			batch := lists.Filter(waiting, func(t *task) bool { return slices.Contains(changers, t) && !slices.Contains(later, t) })
			batches = append(batches, nodeNames(batch))
			missingCanaries -= len(batch)
			waiting = later
		}
		from = wave.To
	}
	return batches
}
