package rollback

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file recognises a rollback that runs at the same time as ours. Both operators want to leave the same system, so
// the second one takes the target of the first.

// Sighting is what an earlier probe has shown about the system or a profile.
type Sighting struct {
	Changes []host.Change
	// AtWork are the deploys that held the host's lock, or were activating the profile.
	AtWork []string
}

// overlaps reports whether the rollback that made a change had not ended when ours began.
func (in Input) overlaps(other host.Change, past Past) bool {
	record := past.Records[past.History.Present().Running].RolledBack
	switch {
	case in.isDuringOurs(other.Probed), record != nil && in.isDuringOurs(record.Time):
		return true
	case slices.ContainsFunc(in.OtherRollbacks, other.Started.Equal): // it was still at work on another host
		return true
	case past.AtFirst == nil:
		return false
	}
	hadBegun := slices.ContainsFunc(past.AtFirst.Changes, func(c host.Change) bool { return c.Deploy == other.Deploy })
	return !hadBegun || slices.Contains(past.AtFirst.AtWork, other.Deploy)
}

// isDuringOurs is false for a time in the future, which comes from a wrong clock and proves nothing.
func (in Input) isDuringOurs(t time.Time) bool {
	started := in.Request.Started
	return !started.IsZero() && t.After(started) && !t.After(in.At)
}

// Joined returns the start of the other rollback whose target ours has taken; zero if there is none.
func (p Plan) Joined() time.Time {
	t := p.afterSurvey().Main()
	if other, theirTarget, hasRolledBack := t.History.LastRollback(); hasRolledBack && t.To == theirTarget {
		return other.Started
	}
	return time.Time{}
}
