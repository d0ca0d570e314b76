package deploy

import (
	"cmp"
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
)

// This file finds the side effects of a deploy that get a note.

// foreseeEffects compares the systems that the search for dangers has read. Only a changed generator costs another reading.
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
		onlySwitches := plan.Activates && plan.Reboot == ""
		if !onlySwitches || len(effects.Generated(before, after, nil)) == 0 {
			return
		}
		systems, _ := w.readSystems(ctx, reading{asksHost: true, copied: true}, cmp.Or(plan.Host.Booted, plan.Host.Running)) // without it, the note stands
		found.Generated = effects.Generated(before, after, systems[plan.Host.Booted])
	})
	if caught != nil { // a bug in a note must not keep a host from its deploy
		return record.Effects{}
	}
	return found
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
