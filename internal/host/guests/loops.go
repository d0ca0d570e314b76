package guests

import (
	"maps"
	"slices"
	"time"
)

// This file finds crash loops in a single list.

const (
	// leastStarts are the first start and two restarts. One crash is no loop.
	leastStarts = 3
	// provenAfter is how long a container must stay up for its earlier crashes not to matter. It is also Docker's longest pause
	// between two starts.
	provenAfter = time.Minute
)

// Looping returns the containers that their engine keeps restarting, whether they run at this moment or not.
func (inv *Inventory) Looping() (looping []Guest) {
	if inv == nil {
		return nil
	}
	for _, e := range engines {
		kept := inv.roster(e).kept
		for _, scope := range slices.Sorted(maps.Keys(kept)) {
			if inv.isLooping(kept[scope]) {
				looping = append(looping, kept[scope].Guest)
			}
		}
	}
	return looping
}

// SplitCrashing sorts lost ones into those that stay down, and those that have started again but don't stay up.
func (inv *Inventory) SplitCrashing(lost []Guest) (down, crashing []Guest) {
	for _, g := range lost {
		if inv.runs[g.Scope] != "" || inv.docker[g.Scope].isRestarting {
			crashing = append(crashing, g)
		} else {
			down = append(down, g)
		}
	}
	return down, crashing
}

// isLooping goes by Docker's count of restarts, which begins again when a client or a new daemon starts the container.
// podman keeps its count in a database, so there the starts of the scope in the last minute count.
func (inv *Inventory) isLooping(c container) bool {
	if !docker.scope.MatchString(c.Scope) {
		return inv.recentStarts[c.Scope] >= leastStarts
	}
	dockerRuns := inv.runs[docker.service] != ""
	awaitsRestart := dockerRuns && c.isRestarting && c.exitCode != 0
	// The host lists the scopes before it reads Docker's files, and a container that lives for a moment often starts between the two.
	isStarted := inv.runs[c.Scope] != "" || dockerRuns && c.isRunning && !c.isRestarting
	started, err := time.Parse(time.RFC3339, c.StartedAt)
	isYoung := err == nil && isStarted && inv.time.Sub(started).Abs() < provenAfter
	return c.restarts+1 >= leastStarts && (isYoung || awaitsRestart)
}
