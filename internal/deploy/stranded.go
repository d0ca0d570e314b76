package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

// This file finds the services that have failed since a downgrade, and gives them the start that a switch would.

// findStranded compares the running system with those that may have had newer versions of its failing services. It makes no new connection.
func (w *Worker) findStranded(ctx context.Context) {
	if w.tools.Nodes == nil || !w.Session.Alive() {
		return
	}
	for _, move := range w.Record.Stranded().Uncompared() {
		moves := []upgrades.Move{move}
		compared := record.VersionsCompared{Move: move}
		services, err := w.readServices(ctx, upgrades.SystemsOf(moves), moves, reading{limit: historyLimit, asksHost: true, copied: true})
		if err == nil {
			compared.Changes = stranded.Changes(services.Systems[move.From], services.Systems[move.To], services.HasFiles)
		} else {
			compared.Failure = err.Error()
		}
		w.Record.Add(compared)
	}
}

// A service that another unit keeps starting shows as failed only between two tries. So it must pass this many readings.
const (
	strandedReadings = 6
	strandedPause    = 300 * time.Millisecond
)

// checkStranded finds out which services are stranded when the deploy ends. It makes no new connection.
func (w *Worker) checkStranded(ctx context.Context) {
	w.findStranded(ctx)
	unproven := w.Record.Stranded().Unproven()
	var failed []string
	for i := 0; i < strandedReadings && len(failed) < len(unproven); i++ {
		wait.For(ctx, strandedPause)
		script := session.Reading(probe.ObserveSteady(w.Record.Plan().ToBoot(), 0, 0))
		script.Timeout = historyLimit
		now, err := w.Session.Read(ctx, script)
		if err != nil || now.UnitsUnread != "" {
			w.Record.Add(record.StrandedChecked{Failed: failed, IsCutShort: true})
			return
		}
		failed = lists.Union(failed, lists.Intersect(unproven, now.FailedUnits))
	}
	w.Record.Add(record.StrandedChecked{Failed: failed})
}

// startStranded starts them again on a host that needs no activation, because somebody may have restored their data.
func (w *Worker) startStranded(ctx context.Context) {
	view := w.Record.Stranded()
	if ctx.Err() != nil || !view.StartIsDue() {
		return
	}
	w.findStranded(ctx)
	if len(view.AtRisk()) == 0 {
		return
	}
	var started record.StrandedStarted
	now, err := w.readAllUnits(ctx)
	if err == nil {
		started.Units = view.Startable(now)
	}
	if len(started.Units) > 0 && !w.lock.allowsStarts(ctx) {
		return
	}
	if err == nil {
		var steady host.Host
		if steady, err = w.startAgain(ctx, started.Units); err == nil {
			started.Host = &steady
		}
	}
	w.Note("could not start the downgraded services again", err)
	w.Record.Add(started)
	w.steps.forgetChecks()
}
