package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file answers questions about the latest changes in a host's history.

// Present is the state that the history ends in.
func (h History) Present() host.Snapshot { return h.now }

// destination finds the generation of a system. Its number is 0 if there is none.
func (h History) destination(system string, rule Rule) Destination {
	if i := slices.IndexFunc(h.Good, func(d Destination) bool { return d.System == system }); i >= 0 {
		return Destination{system, h.Good[i].Generation, rule}
	}
	for _, g := range slices.Backward(h.generations) {
		if g.System == system {
			return Destination{system, g.Number, rule}
		}
	}
	return Destination{System: system, Rule: rule}
}

// isSettled reports whether the host runs its most recent good system, and a rollback would have nothing to repair or finish.
func (h History) isSettled() bool {
	runsGood := len(h.Good) > 0 && h.Good[0].System == h.now.Running
	return runsGood && !h.Ambiguous && !h.needsRepair && h.Rollback.Rule != Finishes && h.Fates[h.now.Profile] != FateNotBooted
}

// changesOf returns the changes of one deploy or run, and those that came after it. If another deploy has come between
// a run and its retry, only the retry counts.
func (h History) changesOf(id string) (own, later []host.Change) {
	for _, c := range h.changes {
		if c.IsOf(id) {
			if slices.ContainsFunc(later, func(other host.Change) bool { return other.Purpose == "" }) && own[0].Deploy != c.Deploy {
				own = nil
			}
			own, later = append(own, c), nil
		} else if len(own) > 0 {
			later = append(later, c)
		}
	}
	return own, later
}

// isRestored reports whether the last deploy has been undone by an automatic rollback or a reboot, and no rollback has
// told the operator so yet.
func (h History) isRestored() bool {
	if len(h.changes) == 0 || !h.isSettled() || h.now.Running != h.now.Profile {
		return false
	}
	own, _ := h.changesOf(h.changes[len(h.changes)-1].Deploy)
	tried, leftDefault := false, own[0].Before.Profile
	for _, c := range own {
		triedAnother := c.Purpose == "" && c.System != h.now.Running
		tried = tried || triedAnother || (c.Step == host.ChangeKeeps && c.Purpose == host.ForFailure)
		if c.Step == host.ChangeSetsDefault {
			leftDefault = c.System
		}
	}
	return tried && leftDefault == h.now.Profile
}

// HasFailed reports whether the host's last deploy or rollback has failed, or is unfinished.
func (h History) HasFailed() bool { return !h.isSettled() || h.isRestored() }

// Pending returns the line of the deploy that the next rollback would undo, or only its system if there is no such line.
// With joins, the last rollback counts as unfinished.
func (h History) Pending(joins bool) (host.Change, bool) {
	target := h.To(0)
	leaves := []string{h.now.Running, h.now.Profile, h.now.Unproven}
	if c, theirs, ok := h.LastRollback(); ok && (joins || target.Rule == Finishes) {
		target = theirs
		leaves = []string{c.Before.Running, c.Before.Profile}
	}
	leaves = slices.DeleteFunc(leaves, func(system string) bool { return system == "" || system == target.System })
	isOwnGeneration := slices.ContainsFunc(h.changes, func(c host.Change) bool { return c.Generation >= h.now.Generation })
	for _, c := range slices.Backward(h.changes) {
		brought := c.Purpose == "" && !c.KeepsSystem() && slices.Contains(leaves, c.System)
		if brought && c.Step == host.ChangeSetsDefault && c.System == h.now.Profile && !isOwnGeneration {
			break // another tool has installed that system again
		}
		tried := c.Purpose == "" || (c.Step == host.ChangeKeeps && c.Purpose == host.ForFailure)
		if brought || (tried && len(leaves) == 0) {
			return c, true
		}
	}
	return host.Change{System: cmp.Or(leaves...)}, false
}

// Installed is when another tool switched to a system. linked, if not nil, dates one that has no generation.
// The system that a host was set up with is no switch, so its time is zero.
func (h History) Installed(system string, linked *time.Time) time.Time {
	if h.Rollback.System == "" {
		return time.Time{}
	}
	for _, g := range slices.Backward(h.generations) {
		if g.System == system {
			return g.Time
		}
	}
	return *cmp.Or(linked, &time.Time{})
}

// LastRollback returns the last change if a rollback has made it, and the target for another rollback that joins that one.
func (h History) LastRollback() (c host.Change, to Destination, ok bool) {
	if len(h.changes) == 0 {
		return c, to, false
	}
	c = h.changes[len(h.changes)-1]
	return c, h.destination(c.System, Joins), c.Purpose == host.ForRollback
}

// Rejected returns the fate that the last change about a system has given it: rolled back from, failed, or none. It needs no
// other change, so the probe of a deploy can leave those out.
func Rejected(changes []host.Change, system string) Fate {
	for _, c := range slices.Backward(withLateFailures(changes)) {
		switch left := c.Before.Running == system || c.Before.Profile == system; {
		case c.System == system && c.Purpose == host.ForFailure:
			return FateFailed
		case c.System == system:
			return ""
		case left && c.Purpose == host.ForRollback:
			return FateRolledBack
		case left:
			return ""
		}
	}
	return ""
}

// Predecessor returns the generation that was in service when this one was deployed. It returns 0 if the host has no
// record of that, or has no such generation any more.
func (h History) Predecessor(generation int) int {
	system := h.To(generation).System
	for i, c := range slices.Backward(h.changes) {
		if c.Step != host.ChangeSetsDefault || c.Purpose != "" || c.Generation != generation || c.System != system {
			continue
		}
		start := slices.IndexFunc(h.changes[:i+1], func(other host.Change) bool { return other.Deploy == c.Deploy })
		older := slices.DeleteFunc(slices.Clone(h.generations), func(g host.Generation) bool { return g.Number >= generation })
		for _, d := range historyOf(older, h.changes[:start], c.Before, false).Good {
			if d.System != system && d.Generation > 0 {
				return d.Generation
			}
		}
	}
	return 0
}
