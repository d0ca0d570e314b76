package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// blame is the rule for the units of this deploy.
func (r System) blame() verdict.Blame {
	return verdict.Blame{LastGood: verdict.LastGood(r.plan.Host, r.plan.ToRun()), Ignore: r.job.Node.Ignores}
}

// ignores says whose failure does not count in this reading.
func (r System) ignores(now host.Host) func(unit string) bool { return r.blame().Spares(now) }

// leftFailing names the units whose trouble is no news after this deploy. A service in a crash loop runs at most moments, so
// only the readings that wait for services show it as failed, and the last one may not.
func (r System) leftFailing() []string {
	probe := r.plan.Host
	old := probe.Restarting
	if i := r.at(activated); i >= 0 {
		old = verdict.StillFailed(slices.Concat(probe.FailedUnits, old), r.until(i+1).Last())
	} else if booted, ok := last[Booted](r.Record); ok {
		old = verdict.StillFailed(slices.Concat(probe.FailedUnits, old), booted.Host)
	}
	return slices.Concat(r.Last().FailedUnits, old)
}

// harmless has notes about the trouble of units that is no failure, whichever phase has seen it.
func (r System) harmless() []string {
	var h verdict.Harmless
	for _, e := range r.entries {
		if e.seen != nil {
			h.Add(*e.seen, r.blame())
		}
	}
	return h.Notes(r.plan.Host.FailedUnits, r.End().Units)
}
