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
	// Since, if not zero, also keeps those that were made after it, and the one that was the newest at that time, as Nix does.
	Since time.Time
}

// Keeps returns the numbers of the generations that are new or young enough to stay. They are given the oldest first.
func (keep Retention) Keeps(generations []host.Generation) (numbers []int) {
	young := func(g host.Generation) bool { return !keep.Since.IsZero() && g.Time.After(keep.Since) }
	for i, g := range generations {
		replacedLately := i+1 < len(generations) && young(generations[i+1])
		if len(generations)-i <= keep.Newest || young(g) || replacedLately {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// Surplus are the generations to delete, the oldest first. before is the host before a good deploy, and present the number
// of its generation afterwards. For gc, the running system and the current generation take the place of the deployed ones.
//
// Whatever the rule says, those stay that somebody may need to go back: what the host ran, was booted from and
// would have booted, and where a rollback goes afterwards. deployed is the new system.
func Surplus(keep Retention, before host.Host, deployed string, present int) []int {
	if keep.Newest == 0 || present == 0 {
		return nil
	}
	needed := map[string]bool{}
	for _, system := range []string{before.Running, before.Booted, before.BootEntry, StartingPoint(before, "")} {
		needed[before.BaseOf(system)] = true
	}
	history, generations := SystemHistory(before), before.Generations
	if !slices.ContainsFunc(generations, func(g host.Generation) bool { return g.Number == present }) {
		generations = append(slices.Clip(generations), host.Generation{Number: present})
	}
	stay := append(keep.Keeps(generations), present, before.Generation)
	if i := slices.IndexFunc(history.Good, func(d Destination) bool { return d.System != deployed }); i >= 0 {
		stay = append(stay, history.Good[i].Generation)
	}
	if present == before.Generation {
		stay = append(stay, history.Rollback.Generation)
	}
	var surplus []int
	for _, g := range slices.Backward(before.Generations) {
		if !needed[g.System] && !slices.Contains(stay, g.Number) {
			surplus = append(surplus, g.Number)
		}
		delete(needed, g.System) // one generation of a system is enough
	}
	slices.Reverse(surplus)
	return surplus
}
