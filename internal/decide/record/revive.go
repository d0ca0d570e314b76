package record

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Revived says that the deploy has started the units of an earlier watch again. With a failure, the outcome is unknown.
type Revived struct {
	Units   []string
	Failure *cause.Failure
}

func (e Revived) assess(r *Record) finding {
	return Note(prefixed("started again after a late failure: ", strings.Join(e.Units, ", "))).assess(r)
}

// RevivalIsDue reports whether the deploy has come to where an activation would have started those units.
func (r System) RevivalIsDue() bool {
	goesWell := r.End() == nil || r.End().Verdict == verdict.Unchanged
	mayStart := r.Answered() && !r.plan.Freeze.IsFrozen
	isPending := r.plan.WatchToRevive() != nil && !happened[Revived](r.Record)
	return goesWell && mayStart && isPending && job.Profiles.Precedes(r.Next())
}

// Revivable returns the units to start, by a new reading. There are none if another deploy has come since the probe.
func (r System) Revivable(now host.Host) []string {
	if r.isOvertaken(now) {
		return nil
	}
	return verdict.Revivable(*r.plan.WatchToRevive(), now, r.blame())
}

// isOvertaken reports whether a new reading shows that another deploy has come since the probe.
func (r System) isOvertaken(now host.Host) bool {
	return now.Running != r.plan.Host.Running || (now.Hold != nil && !r.plan.Holds && !r.plan.Lock.TakesOver)
}

// HasRevived reports whether the deploy has started such units.
func (r System) HasRevived() bool {
	return len(lastOrZero[Revived](r.Record).Units) > 0
}
