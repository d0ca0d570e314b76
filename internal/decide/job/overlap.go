package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file recognises a rollback that runs at the same time as ours. Both operators want to leave the same system, so
// the second one takes the target of the first.

// Overlap is what a rollback knows about others, beside its last probe.
type Overlap struct {
	// First is the first probe of the host.
	First *host.Host
	// Others are the starts of rollbacks that were at work on any of the run's hosts.
	Others []time.Time
}

// overlaps reports whether the rollback that made a change had not ended when ours began. stamp is its deploy record, or nil.
func (p *Plan) overlaps(c host.Change, profile string, stamp *host.Stamp) bool {
	// A time in the future comes from a wrong clock, and proves nothing.
	duringOurs := func(t time.Time) bool {
		return !p.Rollback.Started.IsZero() && t.After(p.Rollback.Started) && !t.After(p.At)
	}
	if duringOurs(c.Probed) || (stamp != nil && duringOurs(stamp.Time)) || slices.ContainsFunc(p.Others, c.Started.Equal) {
		return true
	}
	if p.First == nil {
		return false
	}
	seen, wasBusy := p.First.Changes, p.First.Hold != nil && p.First.Hold.Run == c.Deploy
	if profile != "" {
		has := p.First.ProfileNamed(profile)
		seen, wasBusy = has.Changes, wasBusy || (has.Run.Busy() && has.Run.ID == c.Deploy)
	}
	return wasBusy || !slices.ContainsFunc(seen, func(old host.Change) bool { return old.Deploy == c.Deploy })
}

// Joined returns the start of the other rollback whose target the plan has taken; zero if there is none.
func (p *Plan) Joined() time.Time {
	r := p.rollback()
	if c, theirs, ok := r.history.LastRollback(); ok && r.to == theirs {
		return c.Started
	}
	return time.Time{}
}
