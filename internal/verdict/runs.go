package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file answers what a host's history says about runs and their watches.

// Deploys returns a line for each deploy of a system, the oldest first.
func (h History) Deploys() []host.Change {
	lines := slices.DeleteFunc(slices.Clone(h.changes), func(c host.Change) bool { return c.Purpose != "" })
	return slices.CompactFunc(lines, func(a, b host.Change) bool { return a.Deploy == b.Deploy })
}

// FirstOf returns the change with which a run began on this host; nil if there is none.
func (h History) FirstOf(run string) *host.Change {
	if own, _ := h.changesOf(run); len(own) > 0 {
		return &own[0]
	}
	return nil
}

// DeployOf returns the last change that has brought one of these systems.
func (h History) DeployOf(systems ...string) (host.Change, bool) {
	for _, c := range slices.Backward(h.changes) {
		if c.Purpose == "" && slices.Contains(systems, c.System) {
			return c, true
		}
	}
	return host.Change{}, false
}

// Stay is the destination of a rollback that leaves the host alone.
func (h History) Stay() Destination { return h.destination(h.now.Running, Untouched) }

// LastWatch returns the line that says how the watch of a system stands; nil if its last change has none.
func LastWatch(changes []host.Change, system string) *host.Change {
	for _, c := range slices.Backward(changes) {
		hasWatch := c.Watch != nil && (c.Purpose == "" || c.Purpose == host.ForWatch)
		switch {
		case c.System == system && hasWatch:
			return &c
		case c.Step == host.ChangeKeeps:
		case c.System == system || c.Before.Running == system || c.Before.Profile == system:
			return nil
		}
	}
	return nil
}

// OpenWatch returns the watch after the last deploy of a system if it has failed or not finished; else nil. Unlike [LastWatch], it
// looks past the deploys of other systems, which may have failed too.
func OpenWatch(changes []host.Change, system string) *host.WatchRecord {
	for _, c := range slices.Backward(changes) {
		switch {
		case c.System != system, c.Step == host.ChangeKeeps && c.Watch == nil:
		case c.Watch == nil || c.Watch.State == host.WatchPassed:
			return nil
		default:
			return c.Watch
		}
	}
	return nil
}

// withLateFailures turns each late failure of a new system into the line that an early one leaves, unless a later watch of the same
// deploy has passed. It drops all other lines that have changed nothing.
func withLateFailures(changes []host.Change) (all []host.Change) {
	for i, c := range changes {
		overrules := func(later host.Change) bool {
			return later.Purpose == host.ForWatch && later.Deploy == c.Deploy && later.Watch.State == host.WatchPassed
		}
		failedLate := c.Purpose == host.ForWatch && c.Watch.State == host.WatchFailed && c.Watch.NewSystem
		switch {
		case c.Step != host.ChangeKeeps:
			all = append(all, c)
		case failedLate && !slices.ContainsFunc(changes[i+1:], overrules):
			all = append(all, host.Change{Step: host.ChangeActivates, Deploy: c.Deploy, System: c.System, Purpose: host.ForFailure})
		}
	}
	return all
}
