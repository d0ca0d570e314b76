package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// lockstepInOrder takes the nodes that are ready through all phases, then those that have waited for them.
func (r *Run) lockstepInOrder(ctx context.Context, nodes []*deployment) {
	for first := true; len(nodes) > 0; first = false {
		var ready, waiting []*deployment
		for _, d := range nodes {
			if r.ready(d) {
				ready = append(ready, d)
			} else {
				waiting = append(waiting, d)
			}
		}
		if first && r.stopReason(ctx) == "" && slices.ContainsFunc(nodes, (*deployment).unproven) {
			identifyPinned(ctx, waiting)
		}
		r.lockstep(ctx, ready)
		nodes = waiting
	}
}

// identifyPinned asks the hosts of pinned nodes who they are, so that no node without proof gets one of these
// machines while they wait. A failure shows in the node's turn.
func identifyPinned(ctx context.Context, nodes []*deployment) {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	work := pool.New().WithMaxGoroutines(probesAhead)
	for _, d := range nodes {
		if d.decided != nil || len(d.candidate().pins) == 0 {
			continue
		}
		work.Go(func() { d.identify(ctx) })
	}
	work.Wait()
}

// lockstep deploys nodes phase by phase: no node starts a phase before all have finished the
// previous one. A node that has ended drops out.
func (r *Run) lockstep(ctx context.Context, nodes []*deployment) {
	// The probe of a wave reports its own nodes together.
	if nodes[0].place == 0 && len(nodes) < len(r.counted) {
		r.reportRefused(nil)
	}
	var going []*deployment
	for _, d := range nodes {
		if why := r.heldBack(ctx, d); why != "" {
			r.skip(d, why)
			continue
		}
		r.begin(d)
		if d.decided != nil {
			r.finish(d, *d.decided)
			continue
		}
		going = append(going, d)
	}
	if len(going) == 0 {
		return
	}
	for _, row := range phases {
		for _, p := range barriers(row, going) {
			atOnce := r.fleet.Rollout.AtOnce()
			if p.writes == nothing {
				atOnce = max(atOnce, probesAhead)
			}
			going = r.takePhase(ctx, going, p, atOnce)
		}
		if row.name == report.Probe || row.name == report.Checks {
			r.reportFailed(row.name, nodes)
		}
	}
	r.finishAll(ctx, going, func(d *deployment) *verdict.Decision {
		decision := d.accomplished()
		return &decision
	})
}

// barriers are the phases of a row of the table. Each step is one by its name, in an order that
// keeps that of each node.
func barriers(row phase, going []*deployment) []phase {
	if row.part == "" {
		return []phase{row}
	}
	var lists [][]string
	for _, d := range going {
		var names []string
		for _, p := range d.phases {
			if p.name == row.name && p.rebooted == row.rebooted {
				names = append(names, p.step)
			}
		}
		lists = append(lists, names)
	}
	var all []phase
	for _, name := range steps.Order(lists) {
		row.step = name
		all = append(all, row)
	}
	return all
}

// next returns the node's own phase at a barrier, unless the node waits there. Each phase is returned once, and in
// the node's order.
func (d *deployment) next(barrier phase) (phase, bool) {
	if d.at == len(d.phases) || d.phases[d.at].name != barrier.name || d.phases[d.at].step != barrier.step {
		return phase{}, false
	}
	d.at++
	return d.phases[d.at-1], true
}

// takePhase runs one phase on all nodes that are still going, side by side, and returns those that
// go on. A node without this phase waits for the others.
func (r *Run) takePhase(ctx context.Context, going []*deployment, p phase, atOnce int) []*deployment {
	why := r.brokenRule()
	if ctx.Err() != nil {
		why = ""
	}
	conclusions := make([]func() *verdict.Decision, len(going))
	work := pool.New().WithMaxGoroutines(atOnce)
	for i, d := range going {
		own, takes := d.next(p)
		switch {
		case !takes:
			conclusions[i] = func() *verdict.Decision { return nil }
		case why != "" && !d.idle(own) && own.stoppable():
			halted := d.haltedBefore(p, why)
			conclusions[i] = func() *verdict.Decision { return &halted }
		default:
			work.Go(func() { conclusions[i] = d.runPhase(ctx, own) })
		}
	}
	work.Wait()
	ends := map[*deployment]*verdict.Decision{}
	for i, d := range going {
		ends[d] = conclusions[i]()
	}
	return r.finishAll(ctx, going, func(d *deployment) *verdict.Decision { return ends[d] })
}

// finishAll ends the nodes that have an end, and returns the others. What is to be undone takes its time, so
// it is done side by side.
func (r *Run) finishAll(ctx context.Context, nodes []*deployment, end func(*deployment) *verdict.Decision) (on []*deployment) {
	var ended []*deployment
	var decisions []verdict.Decision
	for _, d := range nodes {
		if decision := end(d); decision == nil {
			on = append(on, d)
		} else {
			ended, decisions = append(ended, d), append(decisions, *decision)
		}
	}
	settling := pool.New().WithMaxGoroutines(probesAhead)
	for i, d := range ended {
		settling.Go(func() { decisions[i] = d.diagnose(ctx, d.settle(ctx, decisions[i])) })
	}
	settling.Wait()
	for i, d := range ended {
		r.finish(d, decisions[i])
	}
	return on
}

// stoppable reports whether a stop rule keeps a node from the phase. A review only judges what is done.
func (p phase) stoppable() bool { return p.name != report.Review }

// haltedBefore is how a node ends if a stop rule keeps it from this phase.
func (d *deployment) haltedBefore(p phase, why string) verdict.Decision {
	if p.name == report.Tidy {
		d.notes = append(d.notes, untidied(why)...)
		return d.accomplished()
	}
	decision := verdict.Decision{Verdict: verdict.NotStarted, Reason: "the host was not changed"}
	if d.written == toSystem {
		decision = p.without
	}
	decision.Reason, decision.Notes = why+"; "+decision.Reason, d.notes
	return decision
}

// reportFailed names the nodes that ended by a phase which writes nothing at once: their results may have to
// wait for those of earlier nodes.
func (r *Run) reportFailed(name report.PhaseName, nodes []*deployment) {
	r.mu.Lock()
	var results []report.Result
	for _, d := range nodes {
		if result := r.results[d.position]; result != nil && !result.Verdict.Good() {
			results = append(results, *result)
		}
	}
	r.mu.Unlock()
	var lines []string
	for _, group := range report.GroupByVerdict(results) {
		if name == report.Checks && group.Verdict != verdict.Unmet {
			continue // they were reported after the probe
		}
		lines = append(lines, fmt.Sprintf("%s: %s", group.Verdict, strings.Join(group.Nodes, ", ")))
	}
	if len(lines) > 0 {
		r.fleet.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: name, Detail: strings.Join(lines, "\n")}})
	}
}
