package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Run is a deploy of all nodes. It ends with [Run.Deploy] or [Run.Abandon].
type Run struct {
	fleet *Fleet
	nodes []*deployment
	// counted are the nodes that are not left out. Only they have a place in the rollout.
	counted []*deployment
	// supplying has a token for each copy of [Run.Supply], and oneEnded one after the end of a node.
	supplying, oneEnded chan struct{}
	// closing waits for connections that are being closed, for trials of elevations, and for [Run.Supply].
	closing conc.WaitGroup

	mu      sync.Mutex
	results []*report.Result // by place in the list; nil until the node has ended
	shown   int              // how many of them have been emitted
	ended   []rollout.Ended
}

// Start prepares [Fleet.Run] for nodes whose systems may still be building.
func (f *Fleet) Start(ctx context.Context, nodes []nodemap.Node) *Run {
	if f.Goal == "" {
		f.Goal = GoalSwitch
	}
	if f.Offline == nil {
		f.Offline = f.FindOffline(ctx, nodes)
	}
	r := &Run{fleet: f, results: make([]*report.Result, len(nodes)), supplying: make(chan struct{}, copiesAhead), oneEnded: make(chan struct{}, 1)}
	f.register(nodes)
	for i, node := range nodes {
		r.nodes = append(r.nodes, f.deployment(ctx, i, node))
	}
	r.link()
	for _, d := range r.nodes {
		if d.decided = cmp.Or(f.decided(d.node, nil), r.behindSkipped(d)); !d.leftOut() {
			d.place, r.counted = len(r.counted), append(r.counted, d)
		}
	}
	return r
}

// Deploy is the rest of [Fleet.Run], for when the builds have ended.
func (r *Run) Deploy(ctx context.Context, buildErrors map[string]error) []report.Result {
	f, contacted := r.fleet, map[string]string{}
	for _, d := range r.nodes {
		if d.leftOut() {
			r.finish(d, *d.decided)
			continue
		}
		if d.decided = f.decided(d.node, buildErrors[d.node.Name]); d.decided == nil {
			d.decided = f.takenAddress(d.node, contacted)
		}
		if d.decided != nil {
			d.abandon()
		}
	}
	for _, wave := range f.Rollout.Waves(len(r.counted)) {
		r.pause(ctx, wave)
		if of := r.counted[wave.From:wave.To]; f.Rollout.Chosen() == rollout.Lockstep {
			r.lockstepInOrder(ctx, of)
		} else {
			r.independently(ctx, of)
		}
	}
	r.closing.Wait()
	results := make([]report.Result, len(r.results))
	for i, result := range r.results {
		results[i] = *result
	}
	return results
}

// Abandon ends a run that deploys nothing.
func (r *Run) Abandon() {
	for _, d := range r.nodes {
		d.release()
	}
	r.closing.Wait()
	for _, d := range r.nodes {
		d.close()
	}
}

// leftOut reports whether the node is skipped, or waits for one that is. As a canary it would prove nothing.
func (d *deployment) leftOut() bool {
	return d.decided != nil && d.decided.Verdict.Row().Class == verdict.Neither
}

// independently deploys nodes at their own pace, as many at once as the rollout allows.
func (r *Run) independently(ctx context.Context, nodes []*deployment) {
	if r.stopReason(ctx) == "" {
		var contacted []*deployment
		var ways []*access
		for _, d := range nodes {
			if d.decided == nil {
				contacted, ways = append(contacted, d), append(ways, &d.access)
			}
		}
		defer probeAhead(ways)()
		if nodes[0].place == 0 {
			r.reportRefused(contacted[:min(len(contacted), probesAhead)])
		}
		if r.fleet.copiesAhead() {
			defer r.copyAhead(ctx, contacted)()
		}
		r.reportUnmet(ctx, contacted)
	}
	free := make(chan struct{}, r.fleet.Rollout.AtOnce())
	work := pool.New()
	defer work.Wait()
	for len(nodes) > 0 {
		free <- struct{}{}
		var d *deployment
		d, nodes = r.takeReady(nodes)
		if r.stopReason(ctx) != "" {
			for _, later := range nodes {
				later.release() // so that their copies end now, and not one after the other
			}
		}
		if why := r.heldBack(ctx, d); why != "" {
			r.skip(d, why)
			<-free
			continue
		}
		d.overtaken = r.awaitedChange(d)
		r.begin(d)
		work.Go(func() {
			defer func() { <-free }()
			if d.decided != nil {
				r.finish(d, *d.decided)
				return
			}
			r.finish(d, d.diagnose(ctx, d.settle(ctx, d.deploy(ctx))))
		})
	}
}

// failed reports whether the node failed without being contacted. Its result says so even if a rule
// stops the run before its turn: nothing of it would have started.
func (d *deployment) failed() bool { return d.decided != nil && !d.decided.Verdict.Good() }

// brokenRule names the rule that keeps more nodes from starting; empty if none does.
func (r *Run) brokenRule() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fleet.Rollout.Stop(len(r.counted), r.ended)
}

// stopReason says why no more nodes start; empty if they do.
func (r *Run) stopReason(ctx context.Context) string {
	if ctx.Err() != nil {
		return "the run was interrupted"
	}
	return r.brokenRule()
}

// begin starts a node's turn.
func (r *Run) begin(d *deployment) {
	user, host := d.login()
	r.fleet.emit(report.Record{Announce: &report.Announce{
		Time: time.Now(), Node: d.node.Name, Index: d.position + 1, Total: len(r.nodes),
		Host: host, User: user, Elevate: d.elevation(), Toplevel: d.announced,
		Rollback: r.fleet.Rollback != nil, Combined: d.node.Combined, Failed: d.failed(),
	}})
	close(d.begun)
}

// skip ends a node that never gets its turn.
func (r *Run) skip(d *deployment, why string) {
	d.abandon()
	close(d.begun)
	notes := d.endCopyAhead()
	d.answered = false // the result of a node that was not begun says nothing of its host
	r.finish(d, verdict.Decision{Verdict: verdict.NotStarted, Reason: why, Notes: notes})
}

// finish ends a node. Results come out in list order. Only the end of the run waits until the
// connection is closed.
func (r *Run) finish(d *deployment, decision verdict.Decision) {
	decision.Notes = slices.Concat(decision.Notes, d.endCopyAhead())
	defer d.supply.letPass() // when the stop rules know the result
	result := d.result(decision)
	r.closing.Go(d.close)
	d.release()
	if d.written != nothing {
		r.fleet.changed.Add(1)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results[d.position] = &result
	r.ended = append(r.ended, rollout.Ended{
		Node: d.node.Name, Place: d.place, Verdict: string(result.Verdict),
		Failed: !result.Verdict.Good() && result.Class != verdict.Neither,
	})
	select {
	case r.oneEnded <- struct{}{}:
	default:
	}
	if d.position > r.shown {
		r.fleet.emit(report.Record{Progress: &report.Progress{Time: result.Time, Node: result.Node, Verdict: result.Verdict, Text: result.Reason}})
	}
	for ; r.shown < len(r.results) && r.results[r.shown] != nil; r.shown++ {
		r.nodes[r.shown].emit(report.Record{Result: r.results[r.shown]})
	}
}

// pause waits before a wave if the rollout says so and the run goes on.
func (r *Run) pause(ctx context.Context, w rollout.Wave) {
	if !w.Paused || r.stopReason(ctx) != "" {
		return
	}
	limit, began := r.fleet.Rollout.Pause, time.Now()
	r.fleet.emit(report.Record{Progress: &report.Progress{
		Time: began, Phase: report.Pause,
		Text: fmt.Sprintf("waiting %v before %s, the next of %d (--pause)", limit, r.counted[w.From].node.Name, len(r.nodes)),
	}})
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	ended := &report.Phase{Time: time.Now(), Name: report.Pause, OK: true, Seconds: time.Since(began).Seconds()}
	if ctx.Err() != nil {
		ended.OK, ended.Detail = false, "interrupted"
	}
	r.fleet.emit(report.Record{Phase: ended})
}
