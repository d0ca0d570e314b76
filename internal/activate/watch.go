package activate

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

const (
	// defaultSilence is how long a host may send nothing. It sends something every few seconds.
	defaultSilence = 2 * time.Minute
	// stopping is how long systemd may take to stop a run after its time limit: it kills
	// processes after a minute and a half (DefaultTimeoutStopSec).
	stopping = 2 * time.Minute
	// reminder is how often the operator reads what the run waits for.
	reminder = time.Minute
)

// silence is how long the host may send nothing.
func (r Run) silence() time.Duration { return cmp.Or(r.Silence, defaultSilence) }

// aftermath is how long the host may take from the end of the run to the end of its report.
func (r Run) aftermath() time.Duration {
	limit := time.Duration(r.Attempts)*r.Interval + r.silence()
	if r.Settle > 0 {
		limit += r.Settle + probe.LongestRetry
	}
	return limit
}

// patience is how long to follow a run at most, whatever the host sends; 0 means to its end. The
// host gives up earlier by its own clock, and then still reports its state.
func (r Run) patience() time.Duration {
	if r.Deadline == 0 {
		return 0
	}
	return r.Deadline + r.aftermath() + r.Window
}

// watch ends the wait for a host that is silent or takes too long. The deadlines are the
// deployer's, because those on the host don't help when it is frozen or lies.
type watch struct {
	run    Run
	sink   Sink
	answer *answer
	began  time.Time
	giveUp context.CancelCauseFunc // ends this session and prevents the next one

	mu       sync.Mutex
	quiet    *time.Timer // ends the present session
	last     *time.Timer // gives up; nil while the run may take any time
	over     bool        // whether the run is known to be over
	reported time.Time   // when the operator last read what the run waits for
}

// newWatch starts to watch a run. The context ends when the deployer gives up. The caller must
// call stop.
func newWatch(ctx context.Context, r Run, sink Sink, a *answer) (w *watch, all context.Context, stop func()) {
	all, giveUp := context.WithCancelCause(ctx)
	w = &watch{run: r, sink: sink, answer: a, began: time.Now(), reported: time.Now(), giveUp: giveUp}
	if limit := r.patience(); limit > 0 {
		w.last = time.AfterFunc(limit, func() {
			giveUp(fmt.Errorf("the host did not report the end of the run within %v; its limit was %v", limit, r.Deadline))
		})
	}
	return w, all, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.last != nil {
			w.last.Stop()
		}
		giveUp(nil)
	}
}

// session runs a script and ends it when the host is silent for too long.
func (w *watch) session(ctx context.Context, conn Conn, script remote.Script) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := w.run.silence()
	w.mu.Lock()
	quiet := time.AfterFunc(silence, func() { cancel(fmt.Errorf("the host has sent nothing for %v", silence)) })
	w.quiet = quiet
	w.mu.Unlock()
	defer quiet.Stop()
	script.Output = w
	return conn.Run(ctx, script)
}

// Write implements [io.Writer] for what the host sends.
func (w *watch) Write(p []byte) (int, error) {
	listed := w.answer.listed
	n, err := w.answer.Write(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.quiet.Reset(w.run.silence())
	if w.answer.over() && !w.over {
		w.over = true
		if w.last != nil {
			w.last.Stop()
		}
		limit := w.run.aftermath() + w.run.Window
		w.last = time.AfterFunc(limit, func() {
			w.giveUp(fmt.Errorf("the run is over, but the host did not report its state within %v", limit))
		})
	}
	if now := time.Now(); w.answer.listed > listed {
		w.reported = now
	} else if now.Sub(w.reported) >= reminder {
		w.reported = now
		w.report(fmt.Sprintf("still waiting for the end of %s (%v)", w.answer.sw.Unit, now.Sub(w.began).Round(time.Second)))
	}
	return n, err
}

func (w *watch) report(text string) {
	if w.sink.Progress != nil {
		w.sink.Progress(text)
	}
}
