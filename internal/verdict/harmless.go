package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Harmless collects the trouble of units that is only a note.
type Harmless struct{ recovered, workers, transient, earlierJobs, unchangedJobs, ofUsers []string }

// Add takes the next reading of a host.
func (h *Harmless) Add(now host.Host, blame Blame) {
	h.recovered = minus(slices.Concat(h.recovered, now.Recovered), now.FailedUnits)
	h.workers = minus(slices.Concat(h.workers, now.Workers), now.FailedUnits)
	h.transient = append(h.transient, blame.excused(transientUnit, now)...)
	h.earlierJobs = append(h.earlierJobs, blame.excused(earlierJob, now)...)
	excuseOf := blame.excuses(now)
	for _, job := range now.TimerJobs { // which may run again by now
		if excuseOf(job.Unit) == unchangedJob {
			h.unchangedJobs = append(h.unchangedJobs, job.Unit)
		}
	}
	h.ofUsers = append(h.ofUsers, now.FailedOfUsers...)
}

// Notes leaves out the jobs that had failed before the deploy, and the units that its verdict blames.
func (h *Harmless) Notes(old, blamed []string) (notes []string) {
	note := func(text string, units []string) {
		if units = minus(units, blamed); len(units) > 0 {
			notes = append(notes, named(text, slices.Compact(slices.Sorted(slices.Values(units)))))
		}
	}
	note("restarted by systemd, and stable since then: ", minus(h.recovered, h.workers))
	note("exited without a failure, and systemd starts it again: ", h.workers)
	note("failed, but is a transient unit or serves a single connection: ", byTemplate(minus(h.transient, old)))
	note("failed in a run that began before this deploy: ", minus(h.earlierJobs, old))
	note("failed when its timer started it, but this deploy has not changed it: ", minus(h.unchangedJobs, old))
	note("failed units that belong to users: ", h.ofUsers)
	return notes
}

// byTemplate replaces instances by a pattern for their template, because one port scan can leave hundreds.
func byTemplate(units []string) (names []string) {
	for _, unit := range units {
		if template, _, isInstance := strings.Cut(unit, "@"); isInstance && strings.HasSuffix(unit, ".service") {
			unit = template + "@*.service"
		}
		names = append(names, unit)
	}
	return names
}
