package deploy

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Watcher reads a host after its deploy has succeeded. It takes no lock, and writes only how the watch has ended.
type Watcher struct {
	worker      *Worker
	aftermath   *record.Aftermath
	knowsGuards bool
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
	return &Watcher{worker: w, aftermath: aftermath, knowsGuards: aftermath.Earlier == nil}
}

// Resumes reports whether the watch continues that of an earlier run, which has failed or not finished.
func (w *Watcher) Resumes() bool { return w.aftermath.Earlier != nil }

// ResumesRevision reports whether that run has deployed the same change as this one, so that the host has tested it.
func (w *Watcher) ResumesRevision() bool { return w.aftermath.ResumesRevision() }

// IsMarked reports whether the host has to be told when its watch has passed.
func (w *Watcher) IsMarked() bool { return w.aftermath.IsMarked() }

// Notes describe the trouble that has not counted as a failure.
func (w *Watcher) Notes() []string { return w.aftermath.Notes() }

// Pass has a marked host remember that its watch has ended well.
func (w *Watcher) Pass(ctx context.Context) error {
	if !w.IsMarked() {
		return nil
	}
	return w.recordEnd(ctx)
}

// recordEnd adds the end of the watch to the host's history, also after an interrupt.
func (w *Watcher) recordEnd(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), historyLimit)
	defer cancel()
	for _, end := range w.aftermath.Ends(w.worker.ID) {
		err = errors.Join(err, w.worker.recordWatchEnd(ctx, end))
	}
	return err
}

func (w *Worker) recordWatchEnd(ctx context.Context, end record.WatchEnd) error {
	if end.Profile == nil {
		return activate.RecordKept(ctx, w.Session.Remote, end.Change.JSON())
	}
	return w.profiles.AddToHistory(ctx, *end.Profile, end.Change)
}

// Check reads the host once, over a new connection if necessary. The error is that of ctx: a reading that was cut off proves nothing.
func (w *Watcher) Check(ctx context.Context, rules record.WatchRules) (record.Health, error) {
	var now record.Reading
	var err error
	if caught := bug.Catch(func() { now, err = w.read(ctx, rules) }); caught != nil {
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
		script = placement.AskMissing(w.worker.job.Node) + probe.Watch()
	}
	now.Host, err = w.worker.Session.Resume(ctx, session.Reading(script))
	if err == nil && w.aftermath.NeedsHistory(now.Host, rules) {
		now.Host, err = w.worker.Session.Read(ctx, w.worker.historyReading())
	}
	if err == nil && w.worker.system != nil && w.aftermath.NeedsAllUnits(now.Host) {
		now.AllUnits, err = w.worker.Session.Read(ctx, session.Reading(probe.ObserveUnits(w.worker.Record.Plan().ToBoot())))
	}
	if err != nil {
		return now, err
	}
	if err := w.askGuards(ctx); err != nil {
		return now, err
	}
	checks := lists.Map(w.aftermath.Checks, func(step nodemap.Step) nodemap.Check { return *step.Check })
	now.Answers, err = w.worker.steps.ask(ctx, checks)
	return now, err
}

// askGuards drops the checks that don't apply to the host. The deploy before a resumed watch may have taken no step.
func (w *Watcher) askGuards(ctx context.Context) error {
	if w.knowsGuards {
		return nil
	}
	seen := map[string]steps.Seen{}
	if err := w.worker.steps.inquire(ctx, seen, agenda{guards: w.aftermath.Checks, copied: true}); err != nil {
		return err
	}
	w.knowsGuards = true
	w.aftermath.Checks = slices.DeleteFunc(w.aftermath.Checks, func(step nodemap.Step) bool { return seen[step.Name].Skipped() })
	return nil
}

// Explain has the host remember a failure, asks it for the cause and for the target of a rollback, and returns the failure's record.
func (w *Watcher) Explain(ctx context.Context, failed record.FailedLate) *report.LateFailure {
	w.worker.Record.Add(failed)
	var unrecorded, unkept error
	w.worker.contain(func() {
		unrecorded = w.recordEnd(ctx)
		if failed.IsRecorded() {
			unkept = w.worker.endWatchOfSecrets(ctx, true)
		}
		w.worker.diagnose(ctx)
		w.worker.readHistory(ctx)
		w.worker.findDowngrades(ctx)
	})
	late := w.aftermath.Judge(w.worker.tools.Call)
	if unrecorded != nil {
		late.Reason = message.Of(late.Reason, "\nthe host could not record this failure, so a later rollback may return to this system: ", unrecorded)
	}
	if unkept != nil {
		late.Reason = message.Of(late.Reason, "\na rollback can't bring back the old secrets: ", unkept)
	}
	late.Time = time.Now()
	return late
}
