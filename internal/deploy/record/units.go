package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// untouched are the jobs of timers in this reading whose failure is not the deploy's doing.
func (r System) untouched(now host.Host) []string {
	return verdict.UntouchedJobs(now, verdict.LastGood(r.plan.Host, r.plan.ToRun()))
}

// ignores says whose failure does not count in this reading.
func (r System) ignores(now host.Host) func(unit string) bool {
	jobs := r.untouched(now)
	return func(unit string) bool { return r.job.Node.Ignores(unit) || slices.Contains(jobs, unit) }
}

// harmless has notes about the trouble of units that is no failure, whichever phase has seen it.
func (r System) harmless() []string {
	var h verdict.Harmless
	for _, e := range r.entries {
		if e.seen != nil {
			h.Add(*e.seen, r.untouched(*e.seen))
		}
	}
	return h.Notes(r.plan.Host.FailedUnits, r.End().Units)
}
