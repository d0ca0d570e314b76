package history

import (
	"cmp"
	"slices"
)

// Target returns the generation that a node's last rollback was to reach; 0 if it never got to choose one. The runs
// are rollbacks, the newest first.
func Target(runs []Run, node string) int {
	for _, run := range runs {
		if !slices.Contains(run.Nodes, node) {
			continue
		}
		target := run.To
		for _, p := range run.Phases {
			if p.Node == node {
				target = cmp.Or(p.Generation, target)
			}
		}
		// A retry that did not reach the host still had the target of the run before.
		if target > 0 || !run.Retry {
			return target
		}
	}
	return 0
}
