package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// restartStaleAfterRollback restarts the services that still use what an automatic rollback has changed back.
func (w *Worker) restartStaleAfterRollback(ctx context.Context) {
	v, stale := w.Record.End().Verdict, w.Record.System().StaleToRestart()
	if (v != verdict.WentBack && v != verdict.RolledBack) || len(stale) == 0 {
		return
	}
	now := w.Record.Last()
	how := &placement.Settling{Toplevel: now.Running, Failed: now.FailedUnits, Stale: stale, SecondStarts: w.Record.System().SecondStarts()}
	restart, err := w.secrets.settle(ctx, how)
	w.Record.Add(record.StaleRestored{Renewed: restart, Failure: w.Fail(ctx, err)})
}

// rereadStale asks whether the services that were stale still are, if the deploy may have restarted them since.
func (w *Worker) rereadStale(ctx context.Context) {
	if !w.Record.System().MayHaveCuredStale() || !w.Session.Alive() {
		return
	}
	now, err := w.Session.Reread(ctx, remote.Script{Doing: "looking for stale services", Text: probe.Stale})
	w.Record.Add(record.StaleRead{Host: now, Failure: w.Fail(ctx, err)})
}
