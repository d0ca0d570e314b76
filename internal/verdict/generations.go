package verdict

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Retention says which generations a host keeps.
type Retention struct {
	// Newest is how many of the newest ones stay; 0 keeps all.
	Newest int
	// Since, if not zero, also keeps those that were made after it.
	Since time.Time
}

// Surplus are the generations to remove after a good deploy, the oldest first. before is the host before the deploy,
// and present the number of its generation afterwards.
//
// Whatever the rule says, those stay that somebody may need to go back: what the host ran, was booted from and
// would have booted, and where a rollback goes afterwards. deployed is the new system.
func Surplus(keep Retention, before host.Host, deployed string, present int) []int {
	if keep.Newest == 0 || present == 0 {
		return nil
	}
	needed := map[string]bool{}
	for _, system := range []string{before.Running, before.Booted, before.BootEntry, LastGood(before, "")} {
		needed[before.BaseOf(system)] = true
	}
	good, previous := SystemHistory(before).Good, 0
	if i := slices.IndexFunc(good, func(d Destination) bool { return d.System != deployed }); i >= 0 {
		previous = good[i].Generation
	}
	var surplus []int
	newer := 1 // the present one counts
	for _, g := range slices.Backward(before.Generations) {
		if g.Number == present {
			delete(needed, g.System)
			continue
		}
		young := !keep.Since.IsZero() && g.Time.After(keep.Since)
		if newer >= keep.Newest && !young && !needed[g.System] && g.Number != previous && g.Number != before.Generation {
			surplus = append(surplus, g.Number)
		}
		delete(needed, g.System) // one generation of a system is enough
		newer++
	}
	slices.Reverse(surplus)
	return surplus
}
