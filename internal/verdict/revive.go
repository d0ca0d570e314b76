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
	return lists.Filter(candidates, func(name string) bool {
		isDown := units[name].Load == "loaded" // one that systemd is restarting is not described
		return isDown && !spared(name) && isPulledIn(name, units)
	})
}

// isPulledIn reports whether a unit is active, or an active one wants it, directly or through others.
func isPulledIn(name string, units map[string]host.Unit) bool {
	wanting := lists.Reach([]string{name}, func(unit string) []string { return units[unit].WantedBy })
	return slices.ContainsFunc(wanting, func(unit string) bool { return running(units[unit]) })
}

// StillDown returns those that have not recovered.
func StillDown(watch host.WatchRecord, now host.Host) []string {
	stopped := lists.Map(DownServices(now.Units), func(u host.Unit) string { return u.Name })
	return lists.Intersect(watch.Units, slices.Concat(stopped, now.FailedUnits))
}
