package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// watchList returns the inputs that a host notes while it switches to a system. The search for dangers has mostly read the systems.
// If it hasn't, the new one will do: the services that a switch leaves running are nearly the same in both.
func (w *Worker) watchList(ctx context.Context, toplevel string, others ...string) host.WatchList {
	how := reading{limit: dangerLimit, asksHost: true, copied: true}
	if w.job.Policy.IsUrgent {
		how.limit = rollbackWatchListLimit
	}
	err := w.within(ctx, time.Now(), how.limit, func(ctx context.Context) error {
		_, err := w.readSystems(ctx, how, toplevel)
		return err
	})
	if err != nil { // the host keeps the list of an earlier switch. With secrets and no list, it reports that it could not check
		if ctx.Err() == nil {
			w.Note("could not read the new system, so a service that keeps an old secret or file may go unnoticed", err)
		}
		return nil
	}
	var known []*system.System
	for _, each := range lists.Union(others, []string{toplevel}) {
		if s := w.reader.Systems[each]; s != nil {
			known = append(known, s)
		}
	}
	return system.WatchList(known...)
}

// rollbackWatchListLimit is short, because a rollback may be urgent.
const rollbackWatchListLimit = 20 * time.Second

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
