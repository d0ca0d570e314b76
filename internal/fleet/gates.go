package fleet

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the gates before a node's turn, and those that keep it from a reboot or from being drained.

// link gives each node the earlier nodes of the run that it waits for. A goal that changes no host has no order.
func link(nodes []*task) {
	earlier := map[string]*task{}
	for _, t := range nodes {
		for _, name := range t.job.Node.Awaits {
			if other := earlier[name]; other != nil && t.job.Goal.ChangesHosts() {
				t.awaits = append(t.awaits, other)
			}
		}
		earlier[t.job.Node.Name] = t
	}
}

// ready reports whether all nodes that t waits for have ended.
func (r *Run) ready(t *task) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(t.awaits, func(other *task) bool { return other.result == nil })
}

// nextGroup waits until one of the nodes is ready, and returns the first such node or, in lockstep, all of them. The wait
// ends, because the first node waits only for nodes that have begun. Only [Run.nextWithRoom] can leave the group empty.
func (r *Run) nextGroup(ctx context.Context, waiting []*task) (group, rest []*task) {
	if r.ledger != nil && !r.lockstep() {
		if next := r.nextWithRoom(ctx, waiting); next != nil {
			group = []*task{next}
		}
		return group, slices.DeleteFunc(slices.Clone(waiting), func(t *task) bool { return slices.Contains(group, t) })
	}
	for ; ; <-r.oneEnded {
		rest = slices.DeleteFunc(slices.Clone(waiting), func(t *task) bool {
			joins := (len(group) == 0 || r.lockstep()) && r.ready(t)
			if joins {
				group = append(group, t)
			}
			return joins
		})
		if len(group) > 0 {
			return group, rest
		}
	}
}

// stopReason says why no more nodes start; empty if they do.
func (r *Run) stopReason(ctx context.Context) string {
	if ctx.Err() != nil {
		return "the run was interrupted"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.broken
}

// heldBack says why a node that is ready doesn't begin; empty if it does. A rollback keeps the order, but one host's
// failure must not keep another on a bad system.
func (r *Run) heldBack(ctx context.Context, t *task) string {
	if t.failed() {
		return ""
	}
	isExempt := t.isRepair && ctx.Err() == nil
	if why := r.stopReason(ctx); (why != "" && !isExempt) || !t.job.Policy.WaitsForOtherNodes {
		return why
	}
	for _, other := range t.awaits {
		if other.late != nil {
			return dependsOn(other, other.late.Verdict)
		}
		if v := other.result.Verdict; !v.Good() && v != verdict.Skipped && !other.isUnwell {
			return dependsOn(other, v)
		}
	}
	return ""
}

// noteLoss follows each phase of a node. A retry knows from the reports that this system has lost a host which still doesn't answer.
func (r *Run) noteLoss(t *task) {
	isLost, end := t.Record.Outcome().LostInReboot(), t.Record.End()
	name, why := t.job.Node.Name, " did not come back"
	isShutOut := end != nil && slices.Contains([]verdict.Verdict{verdict.Unreachable, verdict.LoginRefused, verdict.HostKeyRefused}, end.Verdict)
	if isShutOut && t.job.RebootMode != nodemap.RebootNever && r.fleet.Lockout != nil {
		earlier := r.fleet.Lockout(name)
		isLost = earlier.Verdict != "" && earlier.Toplevel == t.job.Node.Toplevel.String()
		if !isLost && r.fleet.MayHaveForgotten != nil && r.fleet.MayHaveForgotten(name) {
			isLost, why = true, " can't be reached, and this CI runner can't know whether an earlier job has rebooted it (--max-failures lets them go on)"
		}
	}
	if isLost {
		r.lost.CompareAndSwap(nil, new(name+why))
	}
}

// stopsNode says why a node that is still to reboot, or to be drained, doesn't begin a phase; empty if it does.
func (r *Run) stopsNode(t *task, phase job.Phase) string {
	if r.fleet.Rollout.MaxFailures.Given || !t.job.Policy.WaitsForOtherNodes {
		return ""
	}
	if lost := r.lost.Load(); lost != nil && t.Record.Plan().Reboot.IsDue() && !job.Reboot.Precedes(phase) {
		return "reboots have stopped because " + *lost
	}
	if !job.Checks.Precedes(phase) || t.Record.Written() == job.System {
		return "" // it is not known yet which steps would run, or too late to leave the host alone
	}
	for _, step := range t.Record.Steps().StillToDrain() {
		if node, ok := r.drained.Load(step); ok {
			return fmt.Sprintf("%s is still drained: its step %q is unfinished (--max-failures lets more nodes be drained)", node, step)
		}
	}
	return ""
}

func dependsOn(other *task, v verdict.Verdict) string {
	return rollout.FailedDependency(other.job.Node.Name, string(v))
}

// failed reports whether the node failed without being contacted. Its result says so even if a rule
// stops the run before its turn: nothing of it would have started.
func (t *task) failed() bool { return t.foregone != nil && !t.foregone.Verdict.Good() }

// leftOut reports whether the node is skipped, or waits for one that is. As a canary it would prove nothing.
func (t *task) leftOut() bool {
	return t.foregone != nil && t.foregone.Verdict.Row().Class == verdict.Neither
}

// behindSkipped ends a node that depends on an offline host by its name, or on such a node; nil for any other.
// Whoever writes "*" or a tag means those that are there.
func (t *task) behindSkipped() *verdict.Decision {
	for _, other := range t.awaits {
		if t.job.Policy.WaitsForOtherNodes && other.leftOut() && (other.foregone.Verdict != verdict.Skipped || slices.Contains(t.job.Node.DependsOn, other.job.Node.Name)) {
			return record.New(t.job).Would(record.HeldBack(dependsOn(other, other.foregone.Verdict)))
		}
	}
	return nil
}

// awaitedChange reports whether this run has changed a host that the node depends on.
func (t *task) awaitedChange() bool {
	return slices.ContainsFunc(t.awaits, func(other *task) bool { return other.result.HostChanged != verdict.No })
}
