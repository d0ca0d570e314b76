package fleet

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// This file decides when the hosts that the run has activated are read again, and poll.go reads them.

// mostKeptOpen bounds the connections that stay open between the readings of a long watch, or to spare touches of a security key.
const mostKeptOpen = 64

// watched returns those of the nodes that are under watch.
func watched(nodes []*task) []*task {
	return slices.DeleteFunc(slices.Clone(nodes), func(t *task) bool { return t.watcher == nil })
}

// anyRevived reports whether units were started again on one of the hosts. They get the run's pause to show that they stay up.
func anyRevived(wave []*task) bool {
	return slices.ContainsFunc(wave, func(t *task) bool { return t.Record.System().HasRevived() })
}

// watchAfterWave reads the canaries and the wave that has ended, throughout the pause if there is one.
func (r *Run) watchAfterWave(ctx context.Context, wave []*task, pauses bool) {
	isIdle := r.missingCanaries() > 0 && !pauses && len(watched(wave)) == 0
	if r.stopReason(ctx) != "" || isIdle {
		return
	}
	others := slices.DeleteFunc(slices.Clone(wave), func(t *task) bool { return t.isCanary })
	hosts := watched(slices.Concat(r.canaries(), others))
	pause, nextNode := r.fleet.Rollout.Pause, r.counted[r.current.To].job.Node.Name
	switch {
	case !pauses:
		r.checkAgain(ctx, hosts)
	case len(hosts) == 0:
		r.watchFor(ctx, report.Pause, nil, pause, fmt.Sprintf("waiting %v before %s, the next of %d (--pause)", pause, nextNode, len(r.nodes)))
	default:
		r.watchFor(ctx, report.Pause, hosts, pause, fmt.Sprintf("watching %s for %v before %s (--pause)", someNames(hosts), pause, nextNode))
	}
	if (pauses || pause == 0) && r.stopReason(ctx) == "" {
		for _, t := range hosts {
			t.hasPassed = true
		}
	}
	r.current.From = r.current.To // so that no node counts as the end of a wave
	for _, t := range watched(others) {
		r.closeUnlessNeeded(ctx, t)
	}
}

// freshFor is how long the reading of a dependency counts, so that the nodes that start together share one.
const freshFor = time.Second

// watchDependencies reads the hosts that the nodes depend on, right before these begin.
func (r *Run) watchDependencies(ctx context.Context, group []*task) {
	var hosts []*task
	for _, t := range group {
		if t.foregone != nil || !t.job.Policy.WaitsForOtherNodes || r.heldBack(ctx, t) != "" {
			continue
		}
		for _, other := range watched(t.awaits) {
			if !other.isAwaited && time.Since(other.readAt) > freshFor {
				other.isAwaited = true
				hosts = append(hosts, other)
			}
		}
	}
	r.checkAgain(ctx, hosts)
	for _, t := range hosts {
		t.isAwaited = false
	}
}

// watchBetweenNodes reads the previous node of a serial run, and one of the canaries in turn, which have been running for longest.
func (r *Run) watchBetweenNodes(ctx context.Context, previous *task) {
	if previous.watcher == nil || r.stopReason(ctx) != "" {
		return
	}
	hosts := []*task{previous}
	canaries := slices.DeleteFunc(watched(r.canaries()), func(t *task) bool { return t == previous })
	if len(canaries) > 0 {
		hosts = append(hosts, canaries[previous.place%len(canaries)])
	}
	r.checkAgain(ctx, hosts)
}

// watchToTheEnd reads all hosts once more, or for as long as --watch says, and ends the watch.
func (r *Run) watchToTheEnd(ctx context.Context) {
	r.ending = true
	hosts, duration := watched(r.counted), r.fleet.Rollout.Watch
	flag := "--watch"
	if pause := r.fleet.Rollout.Pause; pause > duration && anyRevived(watched(r.counted[r.current.From:r.current.To])) {
		duration, flag = pause, "--pause"
	}
	switch {
	case ctx.Err() != nil:
	case duration > 0 && len(hosts) > 0 && r.stopReason(ctx) == "":
		r.watchFor(ctx, report.Watch, hosts, duration, fmt.Sprintf("watching %s for %v (%s)", someNames(hosts), duration, flag))
	default:
		justRead := func(t *task) bool { return t == r.endedLast && !t.watcher.IsMarked() && t.trouble == nil }
		r.checkAgain(ctx, slices.DeleteFunc(hosts, justRead))
	}
	sideBySide(r.counted, visitsAtOnce, func(t *task) { r.dropOldSecrets(ctx, t) })
	for _, t := range watched(r.counted) {
		r.endWatch(t, t.trouble)
	}
}

// checkAgain reads each host once, and again until its trouble has passed or counts as a failure.
func (r *Run) checkAgain(ctx context.Context, hosts []*task) {
	if len(hosts) == 0 {
		return
	}
	r.fleet.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Phase: report.Watch, Begins: true, Text: someNames(hosts)}})
	r.poll(ctx, hosts, 0)
}

// watchFor is a phase of the whole run, which ends early if the rollout stops.
func (r *Run) watchFor(ctx context.Context, phase report.PhaseName, hosts []*task, duration time.Duration, text string) {
	began := time.Now()
	r.fleet.emit(report.Record{Progress: &report.Progress{Time: began, Phase: phase, Text: text}})
	r.poll(ctx, hosts, duration)
	if phase == report.Pause && r.stopReason(ctx) == "" { // it lasts even if no host is left to watch
		wait.For(ctx, duration-time.Since(began))
	}
	ended := &report.Phase{Time: time.Now(), Name: phase, OK: true, Seconds: time.Since(began).Seconds()}
	if ctx.Err() != nil {
		ended.OK, ended.Detail = false, "interrupted"
	}
	r.fleet.emit(report.Record{Phase: ended})
}

// closeUnlessNeeded closes a finished node's connection, unless the watch is better off with it. The last nodes of a wave
// keep theirs in place of the probes ahead, which have ended by then, so the run needs no more connections than before.
func (r *Run) closeUnlessNeeded(ctx context.Context, t *task) {
	policy := r.fleet.Rollout
	isCanary := t.isCanary && policy.Canary <= mostKeptOpen
	endsWave := t.place >= r.current.From && r.current.To-t.place-probesAhead <= policy.AtOnce()
	endsRun := len(r.counted)-t.place <= mostKeptOpen
	needed := t.watcher != nil && (isCanary || endsWave || (endsRun && t.Session.MayNeedTouch(ctx)))
	if !needed {
		r.disconnect(t)
	}
}

// disconnect closes a node's connection in the background.
func (r *Run) disconnect(t *task) {
	t.awaitClosed()
	closed := make(chan struct{})
	t.closed = closed
	r.closing.Go(func() {
		defer close(closed)
		t.Session.Close()
	})
}

// awaitClosed waits until the session is free after [Run.disconnect].
func (t *task) awaitClosed() {
	if t.closed != nil {
		<-t.closed
	}
}

// someNames is short enough for a line of the live view.
func someNames(hosts []*task) string {
	if len(hosts) > 3 {
		return report.Counted(len(hosts), "host")
	}
	return strings.Join(nodeNames(hosts), ", ")
}
