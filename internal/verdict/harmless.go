package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// UntouchedJobs names the failed jobs of timers that the running system has as the last good one had them.
func UntouchedJobs(now host.Host, lastGood string) (units []string) {
	for _, job := range now.TimerJobs {
		if job.SameIn == lastGood {
			units = append(units, job.Unit)
		}
	}
	return units
}

// Harmless collects the trouble of units that is only a note.
type Harmless struct{ recovered, jobs, ofUsers []string }

// Add takes the next reading of a host, and its [UntouchedJobs].
func (h *Harmless) Add(now host.Host, jobs []string) {
	h.recovered = minus(slices.Concat(h.recovered, now.Recovered), now.FailedUnits)
	h.jobs = append(h.jobs, jobs...)
	h.ofUsers = append(h.ofUsers, now.FailedOfUsers...)
}

// Notes leaves out the jobs that had failed before the deploy, and the units that its verdict blames.
func (h *Harmless) Notes(old, blamed []string) (notes []string) {
	note := func(text string, units []string) {
		if units = minus(units, blamed); len(units) > 0 {
			notes = append(notes, named(text, slices.Compact(slices.Sorted(slices.Values(units)))))
		}
	}
	note("restarted by systemd, and stable since then: ", h.recovered)
	note("failed when its timer started it, but this deploy has not changed it: ", minus(h.jobs, old))
	note("failed units that belong to users: ", h.ofUsers)
	return notes
}
