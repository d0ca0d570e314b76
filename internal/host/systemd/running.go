package systemd

import (
	"slices"
	"strings"
)

// RunningTimerJobs names the jobs of timers that are at work, sorted. It needs ActiveState and SubState, and the properties of
// [Unit.IsTimerJob].
func (all Units) RunningTimerJobs() []string {
	var names []string
	for name, unit := range all {
		isStarting := unit["ActiveState"] == "activating" && !strings.HasPrefix(unit["SubState"], "auto-restart")
		isAtWork := isStarting || unit["SubState"] == "running"
		if isAtWork && name == unit.Name() && unit.IsTimerJob() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
