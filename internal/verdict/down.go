package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// DownServices returns the daemons that an active target wants, and that neither run nor have failed. That includes those that a
// condition has skipped, but no oneshot: many of those are meant to run in only one boot.
func DownServices(units host.Units) (down host.Units) {
	all := units.ByName()
	wants := func(target string) bool {
		u, listed := all[target]
		return isTarget(target) && (!listed || running(u) || target == bootTarget)
	}
	for _, u := range units {
		isDaemon := strings.HasSuffix(u.Name, ".service") && !u.Oneshot && !u.Triggered && !u.Done
		if isDaemon && u.Active == "inactive" && u.Load == "loaded" && slices.ContainsFunc(u.WantedBy, wants) {
			down = append(down, u)
		}
	}
	return down
}
