package status

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file follows a host's history back from the running system.

// transition is a deploy or a rollback that has taken a host from one system to another.
type transition struct {
	from, to   string
	isRollback bool
	// isFollowedByRollback says that the host has gone back from some system since, by a command or by itself.
	isFollowedByRollback bool
	// by, revision and time are empty where the records don't say.
	by       host.Deployer
	revision string
	time     time.Time
}

// longestTrail bounds how many systems a host can make us read. It remembers about as many deploys.
const longestTrail = 30

// trailOf returns the transitions that have led to the running system, the newest first. It ends at a system that another tool has
// brought. It is empty unless the host runs the system of a deploy.
func trailOf(h host.Host, history *verdict.History) []transition {
	origin, running := runningOrigin(h), h.BaseOf(h.Running)
	if origin.Deployed == nil || history == nil {
		return nil
	}
	trail := recordedTrail(h)
	if before := history.Before(running).System; len(trail) == 0 && before != "" { // an earlier release has kept no history
		trail = []transition{{from: before, to: running}}
	}
	for i := range trail {
		t := &trail[i]
		if t.to == running && i == 0 { // the deploy record knows more
			t.by, t.revision, t.time = origin.Deployed.Deployer, origin.Deployed.RevisionName(), origin.Deployed.Time
			t.isRollback = t.isRollback || origin.RolledBack != nil
		}
		t.isFollowedByRollback = t.isFollowedByRollback || origin.RolledBack != nil
	}
	return trail
}

func recordedTrail(h host.Host) (trail []transition) {
	system, hasGoneBack := h.BaseOf(h.Running), false
	var taken host.Change
	for _, c := range slices.Backward(h.Changes) {
		isSwitch := c.Step != host.ChangeKeeps && (c.Purpose == "" || c.Purpose == host.ForRollback)
		if !isSwitch || (c.Deploy == taken.Deploy && c.System == taken.System) {
			continue
		}
		isRollback := c.Purpose == host.ForRollback || !c.Started.IsZero()
		from := h.BaseOf(c.Before.Running)
		switch {
		case c.System != system: // the host has left that one without a record, unless it was only staged
			hasGoneBack = hasGoneBack || c.Step != host.ChangeSetsDefault
		case from == system: // a retry finds the system running
		case from == "" || len(trail) == longestTrail:
			return trail
		default:
			run := cmp.Or(c.Run, &host.RunRecord{})
			trail = append(trail, transition{
				from: from, to: system, isRollback: isRollback, isFollowedByRollback: hasGoneBack,
				by: run.By.Plain(), revision: host.PlainName(run.Commit), time: c.Began(),
			})
			system, taken = from, c
		}
		hasGoneBack = hasGoneBack || isRollback
	}
	return trail
}

// goodBefore returns the newest good system from before the transition with this index; it has no system if there is none.
func goodBefore(trail []transition, index int, history *verdict.History) verdict.Destination {
	if index == 0 {
		return history.Before(trail[0].to)
	}
	for _, t := range trail[index:] {
		cameAgain := slices.ContainsFunc(trail[:index+1], func(later transition) bool { return later.to == t.from })
		i := slices.IndexFunc(history.Good, func(d verdict.Destination) bool { return d.System == t.from && d.Generation > 0 })
		if i >= 0 && !cameAgain {
			return history.Good[i]
		}
	}
	return verdict.Destination{}
}
