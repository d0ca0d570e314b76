package record

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// containers has the last reading of each NixOS container that the deploy has started, restarted or reloaded, by its unit.
// Readings from before a reboot or a rollback don't count.
func (r System) containers() map[string]host.Container {
	now := r.Last()
	touched := r.touchedUnits()
	hasRebooted := happened[Booted](r.Record)
	found := map[string]host.Container{}
	for _, e := range r.entries {
		if e.seen == nil || e.seen.BootID != now.BootID || e.seen.Running != now.Running {
			continue
		}
		for _, u := range e.seen.Units {
			if u.Inside != nil && (hasRebooted || slices.Contains(touched, u.Name)) {
				found[u.Name] = *u.Inside
			}
		}
	}
	return found
}

// nameContainers adds their failed units to a result, with the commands for their logs.
func (r System) nameContainers(result *report.Result, c advice.Case) {
	containers := r.containers()
	for _, unit := range slices.Sorted(maps.Keys(containers)) {
		if trouble := containers[unit].Trouble(); trouble != "" {
			result.Notes = result.Notes.Add(trouble)
			result.Commands = append(result.Commands, advice.ContainerLogs(c, containers[unit])...)
		}
	}
}
