package deploy

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
)

// This file finds the side effects of a deploy that get a note.

// foreseeEffects compares the systems that the search for dangers has read. Only a change that a switch may not apply costs
// another reading.
func (w *Worker) foreseeEffects(ctx context.Context) (found record.Effects) {
	plan := w.Record.Plan()
	if w.reader == nil {
		return found
	}
	before, after := w.reader.Systems[plan.Host.Running], w.reader.Systems[plan.ToRun()]
	if before == nil || after == nil {
		return found
	}
	ctx, cancel := context.WithTimeout(ctx, rollbackDangerLimit)
	defer cancel()
	caught := bug.Catch(func() {
		found.NewlyWanted = units.NewlyWanted(before.Units, after.Units)
		found.Cycle = danger.HarmlessCycle(before, after)
		if plan.Rollback != nil {
			found.RemovedUsers = effects.ForgottenUsers(before.Accounts(ctx), after.Accounts(ctx))
		}
		// The fix for a failed deploy also brings that deploy's changes of accounts.
		lastGood := cmp.Or(w.reader.Systems[plan.BeforeFailure()], before)
		was, is := accountsOf(ctx, lastGood), accountsOf(ctx, after)
		found.Accounts = effects.UnappliedChanges(was, is)
		sameFiles := effects.SamePasswordFiles(was, is)
		inQuestion := slices.Concat(found.Accounts, sameFiles)
		onlySwitches := plan.Activates && !plan.Reboot.IsDue()
		changesModules := onlySwitches && len(effects.ChangedModules(before, after, nil, nil)) > 0
		var shown *effects.Host
		if changesModules || len(inQuestion) > 0 {
			shown = w.hostStore(plan.ToRun(), reading{}).Unapplied(ctx, inQuestion)
		}
		found.Accounts = shown.Confirm(found.Accounts)
		found.PasswordFiles = shown.NoteFiles(sameFiles)
		if onlySwitches {
			found.Generated = w.awaitingReboot(ctx, before, after, shown)
		}
	})
	if caught != nil { // a bug in a note must not keep a host from its deploy
		return record.Effects{}
	}
	return found
}

// accountsOf returns the file that declares the users and groups of a system.
func accountsOf(ctx context.Context, s *system.System) string {
	return cmp.Or(s.Accounts(ctx), s.Files[effects.SysusersFile])
}

// awaitingReboot names the changes that only a reboot applies. It reads the booted system if that may have them already.
func (w *Worker) awaitingReboot(ctx context.Context, before, after *system.System, shown *effects.Host) []string {
	since := func(booted *system.System) []string {
		return append(effects.Generated(before, after, booted), effects.ChangedModules(before, after, booted, shown)...)
	}
	changes, h := since(nil), w.Record.Plan().Host
	if len(changes) > 0 {
		systems, _ := w.readSystems(ctx, reading{asksHost: true, copied: true}, cmp.Or(h.Booted, h.Running)) // without it, the note stands
		changes = since(systems[h.Booted])
	}
	return append(changes, effects.RemovedSysctls(before, after)...)
}

// recheckAccounts asks again about the changes of accounts that a step may have applied, and about the hashes that the switch has brought.
func (w *Worker) recheckAccounts(ctx context.Context) {
	changes, sameFiles := w.Record.System().AccountsToRecheck()
	if len(changes)+len(sameFiles) == 0 || !w.Session.Alive() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, rollbackDangerLimit)
	defer cancel()
	shown := w.hostStore(w.Record.Plan().ToRun(), reading{}).Unapplied(ctx, slices.Concat(changes, sameFiles))
	w.Record.Add(record.StillUnapplied(shown.Confirm(slices.Concat(changes, shown.Rotated(sameFiles)))))
}

// foreseeUnstarted names the new units that the switch would leave down.
func foreseeUnstarted(p *report.Planned) {
	if names := p.Predicted.Unstarted; len(names) > 0 {
		p.Warnings = p.Warnings.Add("would not start, because only a service that is already running wants it: " + strings.Join(names, ", ") +
			"; after the deploy, run this on the host: systemctl start " + strings.Join(names, " "))
	}
}

// foreseeEndedJobs names the jobs that the planned reboot would end.
func (w Planner) foreseeEndedJobs(ctx context.Context, p *report.Planned) {
	if p.Reboot == "" || w.system == nil || w.Record.Plan().OnDeployer() {
		return
	}
	if jobs := w.system.RunningJobs(ctx); len(jobs) > 0 {
		p.Alerts = append(p.Alerts, "the reboot would end these running jobs of timers: "+strings.Join(jobs, ", "))
	}
}
