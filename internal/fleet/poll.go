package fleet

import (
	"context"
	"fmt"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

const (
	// pollInterval is the time between two readings of a healthy host. With many hosts it grows to pollSpacing for each.
	pollInterval = 5 * time.Second
	pollSpacing  = 250 * time.Millisecond
	// troubleInterval is that for a host in trouble. It doubles up to longestInterval while readings fail, because hosts
	// count failed logins.
	troubleInterval = 2 * time.Second
	longestInterval = 16 * time.Second
)

// watch is the state of a node after its result.
type watch struct {
	// watcher is nil unless the node's host is under watch.
	watcher *deploy.Watcher
	// trouble is what the last reading found wrong; empty for nothing.
	trouble message.Text
	// late is nil unless the node has failed after its result.
	late *report.LateFailure
	// readAt is when the host was last known to be healthy, and hasPassed says that it has been watched for as long as the rollout asks.
	readAt    time.Time
	hasPassed bool
	// isAwaited is set while a node that depends on this one waits for its reading.
	isAwaited bool
	// amendments are the records of the watch. [Run.mu] guards them.
	amendments []report.Record
	// closed is that of the last [Run.disconnect].
	closed chan struct{}
}

// round is one call of [Run.poll].
type round struct {
	*Run
	until    time.Time
	interval time.Duration
	// reading has a token for each reading that is under way.
	reading chan struct{}
	// keepsOpen says that all hosts keep their connections between readings.
	keepsOpen bool
	// stopped is set when a failure in this round has stopped the rollout.
	stopped signal
}

// poll reads the hosts at intervals until the duration has passed, each at least once. It goes on beyond that for a host
// whose trouble has neither passed nor lasted for long enough to count.
func (r *Run) poll(ctx context.Context, hosts []*task, duration time.Duration) {
	p := &round{
		Run: r, until: time.Now().Add(duration), interval: max(pollInterval, time.Duration(len(hosts))*pollSpacing),
		reading: make(chan struct{}, visitsAtOnce), keepsOpen: duration > 0 && len(hosts) <= mostKeptOpen, stopped: newSignal(),
	}
	// Hosts with an open connection come first, so that theirs can be closed before others are opened.
	var connected, others []*task
	for _, t := range hosts {
		t.awaitClosed()
		if t.Session.Alive() {
			connected = append(connected, t)
		} else {
			others = append(others, t)
		}
	}
	var work conc.WaitGroup
	defer work.Wait()
	for _, t := range append(connected, others...) {
		p.reading <- struct{}{}
		work.Go(func() { p.follow(ctx, t) })
	}
}

// follow polls one host. The caller has taken the token for the first reading.
func (p *round) follow(ctx context.Context, t *task) {
	backoff, stopped := troubleInterval, p.stopped.done
	for {
		isLast := !time.Now().Before(p.until) || p.stopped.isSet()
		health, err := p.read(ctx, t)
		done := err != nil || health.Over || (isLast && !health.Pending)
		if done && p.ending {
			if err == nil && !health.Over && !health.Unread {
				p.notePassed(ctx, t)
			}
			p.dropOldSecrets(ctx, t)
			p.disconnect(t)
		} else if done || !(p.keepsOpen || health.Pending) {
			p.closeUnlessNeeded(ctx, t)
		}
		t.awaitClosed()
		<-p.reading
		if done {
			return
		}
		wait := p.interval
		if health.Unread {
			wait, backoff = backoff, min(2*backoff, longestInterval)
		} else if health.Pending {
			wait, backoff = troubleInterval, troubleInterval
		}
		if !health.Pending {
			wait = min(wait, time.Until(p.until))
		}
		select {
		case <-ctx.Done():
			return
		case <-stopped:
			stopped = nil
		case <-time.After(wait):
		}
		p.reading <- struct{}{}
	}
}

// read reads a host once, and reports what has changed.
func (p *round) read(ctx context.Context, t *task) (record.Health, error) {
	mustAnswer := p.mustAnswer(ctx, t)
	isRoutine := p.ending && t.trouble == nil && !t.isCanary && !t.watcher.IsMarked()
	if isRoutine && !t.Session.Alive() && t.Session.MayNeedTouch(ctx) {
		p.endWatch(t, "not checked again at the end, because a new login may need a touch of your security key")
		return record.Health{Over: true}, nil
	}
	health, err := t.watcher.Check(ctx, record.WatchRules{MustAnswer: mustAnswer, IsCanary: t.isCanary && mustAnswer, OwnDeploys: p.ids, Handovers: p.handoversTo(t)})
	switch {
	case err != nil:
		return health, err
	case health.Failed != nil:
		p.failLate(t, t.watcher.Explain(ctx, *health.Failed))
		if p.stopReason(ctx) != "" {
			p.stopped.set()
		}
	case health.Over:
		p.endWatch(t, health.Trouble)
	case t.trouble == nil && health.Unread && mustAnswer:
		t.Log.Line(report.Watch, fmt.Sprintf("%s; trying for %v", health.Trouble.Whole(), p.fleet.Limits.Reconnect))
	case t.trouble.Whole() != health.Trouble.Whole() && health.Locked:
		t.Log.Line(report.Watch, health.Trouble.Whole()+"; waiting to see if it is a rollback")
	case t.trouble == nil && health.Pending:
		t.Log.Line(report.Watch, health.Trouble.Whole()+"; waiting to see if it recovers")
	case t.trouble != nil && health.Trouble == nil:
		t.Log.Line(report.Watch, "healthy again")
	}
	t.trouble = health.Trouble
	if health.Trouble == nil {
		t.readAt = time.Now()
	}
	return health, nil
}

// mustAnswer reports whether a stop rule or a dependent node still relies on the host. In a rollback, an unreachable host stops nothing.
func (r *Run) mustAnswer(ctx context.Context, t *task) bool {
	policy := r.fleet.Rollout
	reliedOn := t.isCanary || ((policy.MaxFailures.Given || t.isAwaited) && !t.job.Node.MaySkip)
	return reliedOn && t.job.Policy.WaitsForOtherNodes && r.stopReason(ctx) == ""
}

// failLate counts a late failure as a failure of its node.
func (r *Run) failLate(t *task, late *report.LateFailure) {
	late.Commands = append(late.Commands, r.bypassCanary(t, late.Verdict)...)
	r.mu.Lock()
	t.late = late
	r.ledger.blame(t.job.Node.Name)
	r.countFailure(t, late.Verdict)
	r.mu.Unlock()
	r.amend(t, report.Record{LateFailure: late})
	r.endWatch(t)
}

// endWatch stops watching a host, with a note of these parts unless that is empty.
func (r *Run) endWatch(t *task, note ...any) {
	notes := message.Each(t.watcher.Notes()...)
	if text := message.Of(note...); text != nil {
		notes = append(notes, text)
	}
	t.watcher = nil
	r.disconnect(t)
	for _, text := range notes {
		r.amend(t, report.Record{WatchNote: &report.WatchNote{Time: time.Now(), Node: t.job.Node.Name, Text: text}})
	}
}

// notePassed tells a healthy host at the end of the run that its watch is over, unless a stop rule has cut that short.
func (r *Run) notePassed(ctx context.Context, t *task) {
	if r.stopReason(ctx) != "" && !t.hasPassed {
		return
	}
	if err := t.watcher.Pass(ctx); err != nil {
		r.endWatch(t, "the host could not record the end of its watch, so the next deploy watches it again: ", err)
	}
}

// amend keeps a record that changes a node's result, and emits it once that result is out.
func (r *Run) amend(t *task, change report.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t.amendments = append(t.amendments, change)
	if t.position < r.shown {
		r.fleet.emit(change)
	}
}
