package deploy

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// ForeseeRestarts returns a function that reports whether a rollback may stop or restart a unit of its host. If the systems can't
// be compared, or the host reboots, that is true for every unit that the host has.
func (w *Worker) ForeseeRestarts(ctx context.Context) func(unit string) bool {
	comparing, cancel := context.WithTimeout(ctx, dangerLimit)
	defer cancel()
	plan := w.Record.Plan()
	var foreseen report.Planned
	plan.Describe(&foreseen, true)
	var units []string
	for _, secret := range foreseen.Secrets {
		units = append(units, secret.Restart...)
	}
	restartsAny := plan.Reboot.IsDue()
	switchesSystem := plan.Activates && plan.SystemDue && plan.ToRun() != plan.Host.Running
	if switchesSystem && !restartsAny {
		err := w.Planner().compareOnHost(comparing, &foreseen)
		p := foreseen.Predicted
		if p != nil {
			units = slices.Concat(units, p.Stop, p.Restart, p.Dependents)
		}
		restartsAny = err != nil || p == nil || len(p.Unknown) > 0
	}
	if restartsAny {
		return w.presentUnits(ctx)
	}
	return func(unit string) bool { return slices.Contains(units, unit) }
}

// presentUnits returns a function that reports whether the host has a unit. If its units can't be listed, it may have any.
func (w *Worker) presentUnits(ctx context.Context) func(unit string) bool {
	ctx, cancel := context.WithTimeout(ctx, dangerLimit)
	defer cancel()
	listed, err := w.hostStore(w.Record.Plan().Host.Running, forDiffs).Units(ctx, false, nil)
	return func(unit string) bool {
		_, isInactive := listed.Inactive[unit]
		hasItsContainer := listed.States[host.ContainerUnit(unit)] != ""
		return err != nil || isInactive || listed.States[unit] != "" || hasItsContainer
	}
}
