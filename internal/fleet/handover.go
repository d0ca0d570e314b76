package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// This file tracks when the steps of a node act, because that excuses the health checks of the nodes that it depends on.

// beginHandover notes the first phase of a node in which a step may act.
func (r *Run) beginHandover(t *task, phase job.Phase) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if step, ok := t.job.Step(phase.Step); ok && step.Acts() && t.handover == nil {
		t.handover = &record.Handover{Node: t.job.Node.Name, Began: time.Now()}
	}
}

// endHandover completes that with the node's result. The caller holds [Run.mu].
func (t *task) endHandover() {
	if t.handover != nil && slices.ContainsFunc(t.result.Steps, func(s steps.Taken) bool { return s.Changed }) {
		t.handover.Ended = time.Now()
	} else {
		t.handover = nil
	}
}

// handoversTo returns those of the nodes that depend on this one directly.
func (r *Run) handoversTo(t *task) (all []record.Handover) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, other := range r.nodes {
		if other.handover == nil || !slices.Contains(other.awaits, t) {
			continue
		}
		selectors, _ := nodemap.ParseSelectors(strings.Join(other.job.Node.DependsOn, ",")) // the map has been checked
		if matched, _ := nodemap.Matching([]nodemap.Node{t.job.Node}, selectors, true); matched[0] {
			all = append(all, *other.handover)
		}
	}
	return all
}
