package history

import (
	"iter"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Forecast compares the next deploy with the earlier ones, which come newest first. wanted has its systems by node.
// changing counts the hosts that were not last seen with that system. before counts those that the last run to
// change any host has changed; it is 0 without such a run.
func Forecast(runs iter.Seq[Run], wanted map[string]string) (changing, before int) {
	changing = len(wanted)
	seen := map[string]bool{}
	for run := range runs {
		changed := 0
		for _, r := range run.Results {
			if r.HostChanged != verdict.No {
				changed++
			}
			if system, ok := wanted[r.Node]; ok && (r.To != nil || system == "" && r.Profiles != nil) && !seen[r.Node] {
				if seen[r.Node] = true; r.Class == verdict.Good && r.Toplevel == system {
					changing--
				}
			}
		}
		if before == 0 {
			before = changed
		}
		if before > 0 && (len(seen) == len(wanted) || changing <= before) {
			break
		}
	}
	return changing, before
}
