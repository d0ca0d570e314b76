package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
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
