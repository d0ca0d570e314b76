package deploy

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file lets a host recover from a late failure whose cause has passed.

// startLimit bounds the start of one unit, unless the node has a limit for its switch.
const startLimit = 10 * time.Minute

// reviveUnits starts the units again that are down since an earlier watch, and lets them settle. The resumed watch judges them.
func (w *Worker) reviveUnits(ctx context.Context) {
	if ctx.Err() != nil || !w.Record.System().RevivalIsDue() {
		return
	}
	now, err := w.readAllUnits(ctx)
	w.Note("could not find out which units to start again", err)
	var units []string
	if err == nil {
		units = w.Record.System().Revivable(now)
	}
	if len(units) == 0 {
		w.Record.Add(record.Revived{})
		return
	}
	if !w.lock.allowsStarts(ctx) {
		return
	}
	_, err = w.startAgain(ctx, units)
	w.Record.Add(record.Revived{Units: units, Failure: w.Fail(ctx, err)})
	w.steps.forgetChecks()
}

// startAgain starts some failed units, if there are any, and reads the host when its services are steady.
func (w *Worker) startAgain(ctx context.Context, units []string) (host.Host, error) {
	if len(units) > 0 {
		w.Log.Doing(report.Watch, "starting "+strings.Join(units, ", ")+" again")
		if err := w.Session.Run(ctx, reviveScript(units, cmp.Or(w.job.Settings.SwitchLimit(), startLimit))); err != nil {
			return host.Host{}, err
		}
		// Such units may have outlasted the settle time before, and the run may have no pause.
		wait.For(ctx, verdict.Grace)
	}
	return w.steps.readSteady(ctx, w.Record.Plan().ToBoot())
}

func reviveScript(units []string, limit time.Duration) remote.Script {
	program := hostScripts.Program("revive.sh", shell.Vars{"names": strings.Join(units, " "), "limit": int(limit.Seconds())})
	return remote.Script{Doing: "starting the failed units again", Text: program.String(), Timeout: time.Duration(len(units)) * (limit + time.Minute)}
}

func (w *Worker) readAllUnits(ctx context.Context) (host.Host, error) {
	return w.Reread(ctx, session.Reading(probe.ObserveUnits(w.Record.Plan().ToBoot())))
}

// clearLateFailures has the host remember that what the deploy replaces has recovered, so that a rollback may return to it.
// It comes before the first change, because a step may stop the very service.
func (w *Worker) clearLateFailures(ctx context.Context) {
	if w.entry.checkedRecovery || w.Record.End() != nil || !job.Recheck.Precedes(w.Next()) {
		return
	}
	w.entry.checkedRecovery = true
	for _, part := range w.Record.Plan().ReplacedFailures() {
		recovered, err := w.hasRecovered(ctx, *part.Earlier.Watch)
		if recovered {
			passed := *part.Earlier
			passed.Watch = &host.WatchRecord{State: host.WatchPassed, NewSystem: true}
			err = w.recordWatchEnd(ctx, record.WatchEnd{Profile: part.Profile, Change: passed})
		}
		w.Note("a rollback will skip the previous generation, even if it has recovered from its late failure", err)
	}
}

// hasRecovered reports whether the units and checks that failed in a watch work now.
func (w *Worker) hasRecovered(ctx context.Context, watch host.WatchRecord) (bool, error) {
	now, err := w.readAllUnits(ctx)
	if err != nil || now.UnitsUnread != "" || now.Running != w.Record.Plan().Host.Running || len(verdict.StillDown(watch, now)) > 0 {
		return false, err
	}
	var checks []nodemap.Check
	for _, name := range watch.Checks {
		step, _ := w.job.Step(name)
		if step.Check == nil || !w.job.HasSteps() {
			return false, nil
		}
		checks = append(checks, *step.Check)
	}
	answers, err := w.steps.ask(ctx, checks)
	return err == nil && (len(checks) == 0 || together(answers).Holds), err
}
