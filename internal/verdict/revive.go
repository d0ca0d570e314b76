package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rules for the units of a watch that has failed or not finished. Both need a reading that describes all units.

// Revivable returns those that are down, and that a switch would start.
func Revivable(watch host.WatchRecord, now host.Host, blame Blame) []string {
	candidates := StillDown(watch, now)
	if watch.State == host.WatchUnfinished {
		candidates = lists.Without(now.FailedUnits, watch.Excused)
	}
	units, spared := now.Units.ByName(), blame.Spares(now)
	return filter(candidates, func(name string) bool {
		isDown := units[name].Load == "loaded" // one that systemd is restarting is not described
		return isDown && !spared(name) && isPulledIn(name, units, map[string]bool{})
	})
}

// isPulledIn reports whether a unit is active, or an active one wants it, directly or through others.
func isPulledIn(name string, units map[string]host.Unit, seen map[string]bool) bool {
	u := units[name]
	if running(u) {
		return true
	}
	seen[name] = true
	return slices.ContainsFunc(u.WantedBy, func(other string) bool { return !seen[other] && isPulledIn(other, units, seen) })
}

// StillDown returns those that have not recovered.
func StillDown(watch host.WatchRecord, now host.Host) []string {
	stopped := DownServices(now.Units).ByName()
	return filter(watch.Units, func(name string) bool {
		_, isStopped := stopped[name]
		return isStopped || slices.Contains(now.FailedUnits, name)
	})
}
