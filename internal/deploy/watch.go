package deploy

import (
	"context"
	"time"

	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Watcher reads a host after its deploy has succeeded. It changes nothing there, and takes no lock.
type Watcher struct {
	worker    *Worker
	aftermath *record.Aftermath
}

// Watcher returns nil if the finished deploy has left nothing to watch. For earlier, see [record.NewAftermath].
func (w *Worker) Watcher(earlier func(node string) *report.LateFailure) *Watcher {
	aftermath := record.NewAftermath(w.Record, time.Now(), earlier)
	if aftermath == nil {
		return nil
	}
	if w.Session.Remote != nil {
		w.Session.Remote.Prepend("") // the functions with which scripts take the lock
	}
	return &Watcher{w, aftermath}
}

// FailedEarlier reports whether the host's system has had a late failure in an earlier run.
func (w *Watcher) FailedEarlier() bool { return w.aftermath.Earlier != nil }

// Check reads the host once, over a new connection if necessary. The error is that of ctx: a reading that was cut off proves nothing.
func (w *Watcher) Check(ctx context.Context, rules record.WatchRules) (record.Health, error) {
	var now record.Reading
	var err error
	if caught := panics.Try(func() { now, err = w.read(ctx, rules) }); caught != nil {
		err = caught.AsError()
	}
	if ctx.Err() != nil {
		return record.Health{}, ctx.Err()
	}
	now.At, now.Failure = time.Now(), w.worker.Fail(ctx, err)
	return w.aftermath.Assess(now, rules), nil
}

func (w *Watcher) read(ctx context.Context, rules record.WatchRules) (now record.Reading, err error) {
	script := probe.WithoutSystem
	if w.worker.system != nil {
		script = probe.Watch()
	}
	now.Host, err = w.worker.Session.Resume(ctx, session.Reading(script))
	if err == nil && w.aftermath.NeedsHistory(now.Host, rules) {
		now.Host, err = w.worker.Session.Read(ctx, w.worker.historyReading())
	}
	if err != nil {
		return now, err
	}
	var checks []nodemap.Check
	for _, step := range w.aftermath.Checks {
		checks = append(checks, *step.Check)
	}
	now.Answers, err = w.worker.steps.ask(ctx, checks)
	return now, err
}

// Explain asks the host for the cause of a failure and for the target of a rollback, and returns the failure's record.
func (w *Watcher) Explain(ctx context.Context, failed record.FailedLate) *report.LateFailure {
	w.worker.Record.Add(failed)
	w.worker.contain(func() {
		w.worker.diagnose(ctx)
		w.worker.readHistory(ctx)
	})
	late := w.aftermath.Judge(w.worker.tools.Call)
	late.Time = time.Now()
	return late
}
