package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// DownServices returns the daemons that an active target wants, and that neither run nor have failed. That includes those that a
// condition has skipped, but no oneshot: many of those are meant to run in only one boot.
func DownServices(units host.Units) host.Units {
	all := units.ByName()
	wants := func(target string) bool { return isTarget(target) && (running(all[target]) || target == bootTarget) }
	return units.Where(func(u host.Unit) bool {
		isDaemon := strings.HasSuffix(u.Name, ".service") && !u.Oneshot && !u.Triggered && !u.Done
		return isDaemon && u.Active == "inactive" && u.Load == "loaded" && slices.ContainsFunc(u.WantedBy, wants)
	})
}

// WantedByRunningServices returns the units that are down although a running unit wants them. No switch starts one unless a target
// wants it too, because systemd starts what a service wants only when it starts that service.
func WantedByRunningServices(units host.Units) host.Units {
	down := lists.Without(missing(units, notDevice), missing(units, isTarget))
	return units.Where(func(u host.Unit) bool { return slices.Contains(down, u.Name) })
}
