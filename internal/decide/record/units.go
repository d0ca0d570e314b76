package record

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// blame is the rule for the units of this deploy.
func (r System) blame() verdict.Blame {
	return verdict.Blame{
		LastGood: r.plan.Assessment.LastGood, Ignore: r.job.Node.Ignores, OnlyNotesGuests: !r.plan.Containers.AnswersForOwn,
		LostGuests: r.plan.Assessment.LostGuests, AnswersForLostGuests: r.plan.Containers.AnswersForEarlier,
	}
}

// failedBetween names the failures that count and are new in the second of two readings.
func (r System) failedBetween(before, now host.Host) []string {
	return r.blame().Failures(verdict.Since(before), now)
}

// leftFailing is the baseline of the watch after this deploy. A service in a crash loop runs at most moments, so
// only the readings that wait for services show it as failed, and the last one may not.
func (r System) leftFailing() verdict.Baseline {
	probe := r.plan.Host
	old := probe.Restarting
	if i := r.at(activated); i >= 0 {
		old = verdict.StillFailed(probe.Failing(), r.until(i+1).Last())
	} else if booted, ok := last[Booted](r.Record); ok {
		old = verdict.StillFailed(probe.Failing(), booted.Host)
	}
	return verdict.Baseline{Failed: slices.Concat(r.Last().FailedUnits, old)}
}

// touchedUnits names those that the deploy has started, restarted or reloaded.
func (r System) touchedUnits() []string {
	c := cmp.Or(r.Outcome().changes(), &report.Changes{})
	return slices.Concat(c.Started, c.Restarted, c.Reloaded)
}

// harmless has notes about the trouble of units that is no failure, whichever phase has seen it.
func (r System) harmless() []string {
	h := verdict.Harmless{Touched: r.touchedUnits()}
	for _, e := range r.entries {
		if e.seen != nil {
			h.Add(*e.seen, r.blame())
		}
	}
	return h.Notes(r.plan.Host.FailedUnits, r.End().Units)
}
