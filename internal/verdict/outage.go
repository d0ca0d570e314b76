package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Outages names the broken units that may keep a host from serving, whoever is to blame. h is the reading that was assessed, and
// again one that counts services in a crash loop as failed; it may be empty if none has crashed.
func (a Assessment) Outages(h, again host.Host) []string {
	broken := lists.Union(a.BrokenUnits(), lists.Intersect(a.Crashing, again.FailedUnits))
	jobs := slices.Concat(h.Units, again.Units).Names(func(u host.Unit) bool { return u.TimerJob })
	return slices.DeleteFunc(lists.Without(broken, jobs), belongsToUser)
}
