package fleet

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// barriers are the gates of a node in a lockstep. Its deploy is a coroutine that pauses at each gate until it is resumed.
type barriers struct {
	*task
	pause  func(job.Phase) bool
	resume func() (job.Phase, bool)
	// next is the phase at whose gate the deploy has paused, and stop the rule that keeps it from that phase.
	next job.Phase
	stop string
	// ended is nil until the deploy has returned.
	ended *report.Result
}

func (b *barriers) Before(phase job.Phase) string {
	b.pause(phase)
	return b.stop
}

func (b *barriers) After(phase job.Phase) { b.pause(phase) }

// advance lets the deploy go on to its next gate, or to its end.
func (b *barriers) advance() { b.next, _ = b.resume() }

// deployInLockstep takes the nodes of a group through their phases. None begins a phase before all have finished the previous one, and
// a node that has ended drops out.
func (r *Run) deployInLockstep(ctx context.Context, group, tasks []*task) {
	var going []*barriers
	for _, t := range tasks {
		r.markIfWatched(t)
		b := &barriers{task: t}
		b.resume, _ = iter.Pull(func(pause func(job.Phase) bool) {
			b.pause = pause
			b.ended = new(t.Deploy(ctx, b))
		})
		b.advance()
		going = append(going, b)
	}
	for phase, takers := earliest(going); len(going) > 0; {
		stop, atOnce := r.stopsAt(ctx, phase), r.fleet.Rollout.AtOnce()
		if phase.Writes == job.Nothing {
			atOnce = max(atOnce, probesAhead)
		}
		sideBySide(takers, atOnce, func(b *barriers) {
			b.early.skipTo(ownTurn)
			b.stop = cmp.Or(stop, r.stopsNode(b.task, phase))
			r.beginHandover(b.task, phase)
			b.advance()
			r.noteLoss(b.task)
		})
		for _, b := range takers {
			b.Publish()
		}
		sideBySide(takers, probesAhead, (*barriers).advance) // side by side, because the cleanup of those that end takes its time
		for _, b := range takers {
			if b.ended != nil {
				r.finish(ctx, b.task, *b.ended)
			}
		}
		passed := phase
		going = slices.DeleteFunc(going, func(b *barriers) bool { return b.ended != nil })
		phase, takers = earliest(going)
		r.reportFailed(group, passed, phase)
		if r.ledger != nil && beginsChanges(passed, phase) {
			r.admitBatch(ctx, going)
		}
	}
}

// earliest is the first phase that one of the nodes has still to take, and those that take it. Each step is a phase by its
// name, in an order that keeps that of each node.
func earliest(going []*barriers) (first job.Phase, takers []*barriers) {
	first = job.Done
	for _, t := range going {
		if t.next.Rank < first.Rank {
			first = t.next
		}
	}
	takers = slices.DeleteFunc(slices.Clone(going), func(t *barriers) bool { return t.next.Rank != first.Rank })
	if first.Step != "" {
		left := lists.Map(takers, func(t *barriers) []nodemap.Step { return first.Part.Of(t.job.Node)[t.next.Index:] })
		first.Step = steps.First(left)
	}
	return first, slices.DeleteFunc(takers, func(t *barriers) bool { return t.next.Step != first.Step })
}

// stopsAt names the stop rule that keeps a lockstep from a phase; empty if none does. A review only judges what is done, and
// each phase knows what an interrupt means for it.
func (r *Run) stopsAt(ctx context.Context, phase job.Phase) string {
	why := r.stopReason(ctx)
	if ctx.Err() != nil || phase.Name == report.Review || phase == job.Done {
		return ""
	}
	return why
}

// reportFailed names the nodes of a lockstep that have failed by its probes or its checks, when the group has gone on from
// one phase to the next beyond those.
func (r *Run) reportFailed(group []*task, passed, next job.Phase) {
	for _, phase := range []job.Phase{job.Probe, job.Checks} {
		if phase.Rank < passed.Rank || phase.Rank >= next.Rank {
			continue
		}
		var results []report.Result
		for _, t := range group {
			if t.result != nil && !t.result.Verdict.Good() && (phase == job.Probe || t.result.Verdict == verdict.Unmet) {
				results = append(results, *t.result)
			}
		}
		var lines []string
		for _, same := range report.GroupByVerdict(results) {
			lines = append(lines, fmt.Sprintf("%s: %s", same.Verdict, strings.Join(same.Nodes, ", ")))
		}
		r.fleet.reportLines(phase.Name, lines)
	}
}
