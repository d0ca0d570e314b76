package verdict

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file compares the report of a run with a host's own history.

// Reported is what the report of a run says about a host's system, or about one of its profiles.
type Reported struct {
	// ID names the deploy or its run on the host. Reports of earlier releases have none.
	ID string
	// Time is when the run last dealt with the host.
	Time time.Time
	// System is what the run wanted to deploy.
	System string
	// From and To have the running system, the default and its generation. They are empty where the run has not seen them.
	From, To host.Snapshot
}

// UndoObstacle is why a run can't be undone on a host.
type UndoObstacle int

const (
	// DeployedSince means that the host no longer has what the run left.
	DeployedSince UndoObstacle = iota + 1
	// EarlierGone and EarlierBad are about the system that the host had before the run.
	EarlierGone
	EarlierBad
	// EarlierUnknown means that neither the report nor the host says what that was.
	EarlierUnknown
	// NothingEarlier means that the run has made the first generation.
	NothingEarlier
)

// Undo returns what the host had before a run, and why it can't return there; 0 if it can. The host's own record of the
// deploy counts first, because a run that was cut off has not reported everything.
func (h History) Undo(run Reported) (Destination, UndoObstacle) {
	own, later := h.changesOf(run.ID)
	if len(own) == 0 {
		later = slices.DeleteFunc(slices.Clone(h.changes), func(c host.Change) bool { return !c.Began().After(run.Time) })
	}
	run = run.completedBy(own)
	from, now := run.From, h.now
	if from.Running == "" {
		switch hasIt := run.System != "" && (now.Running == run.System || now.Profile == run.System); {
		case !hasIt && h.Rollback.Rule == Repairs && len(later) == 0: // the run was cut off after the secrets
			return h.destination(now.Running, BeforeRun), 0
		case !hasIt:
			return h.destination(now.Running, Untouched), 0
		case len(own) > 0 || run.To.Running != "":
			return Destination{}, NothingEarlier
		}
		return Destination{}, EarlierUnknown
	}

	to := h.destination(from.Running, BeforeRun)
	if from.Running == run.System { // the run has continued a test, or a deploy that had failed
		to = h.destination(from.Profile, BeforeRun)
	}
	runsEarlier := now.Running == to.System && !h.needsRepair
	switch {
	case runsEarlier && now.Profile == to.System:
		return to, 0
	case runsEarlier && now.Profile == from.Profile && now.Profile != run.System:
		return h.destination(now.Running, Untouched), 0
	case h.hasMovedOn(run, own, later):
		return to, DeployedSince
	case h.Fates[to.System] != "":
		return to, EarlierBad
	case to.Generation == 0 && !slices.Contains(h.Good, Destination{System: to.System, Rule: InOtherProfile}):
		return to, EarlierGone
	}
	return to, 0
}

// completedBy adds what the host has recorded of the run.
func (r Reported) completedBy(own []host.Change) Reported {
	if len(own) > 0 {
		r.From = own[0].Before
	}
	if r.To.Profile == "" && r.ID != "" {
		r.To = r.From
	}
	for _, c := range own {
		if c.Purpose == "" {
			r.System = c.System
		}
		if c.Step == host.ChangeSetsDefault {
			r.To.Profile, r.To.Generation = c.System, c.Generation
		}
	}
	return r
}

// hasMovedOn reports whether the host has something else than what the run left, or what a half-finished rollback of it would.
// A later deploy that has been undone doesn't count.
func (h History) hasMovedOn(run Reported, own, later []host.Change) bool {
	now := h.now
	involved := []string{run.System, run.From.Running, run.From.Profile}
	for _, c := range own {
		involved = append(involved, c.System) // such as the fallback of a trial boot
	}
	if !slices.Contains(involved, now.Running) || !slices.Contains(involved, now.Profile) {
		return true
	}
	// The same store path can come back, in another generation or by another deploy.
	isOtherGeneration := run.To.Generation > 0 && now.Generation != run.To.Generation
	isRollbacksCopy := slices.ContainsFunc(later, func(c host.Change) bool {
		return c.Purpose == host.ForRollback && c.Step == host.ChangeSetsDefault && c.Generation == now.Generation
	})
	if now.Profile == run.System && isOtherGeneration && !isRollbacksCopy {
		return true
	}
	return slices.ContainsFunc(later, func(c host.Change) bool {
		retried := c.Step == host.ChangeActivates && c.System == run.System && c.Before.Running == run.System
		inPlace := c.System == now.Running || c.System == now.Profile
		return c.Purpose == "" && inPlace && !retried
	})
}
