package restarts

import (
	"path"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the units that are due: we have yet to see them work with their present secret.

// change joins the host's notes and the request.
type change struct {
	Facts
	// users are the units with a changed secret or file.
	users []string
	// oldRuns are their runs from before the change.
	oldRuns Units
	// barred have not got their secret in any run so far.
	barred []string
	// tried are the units that we have restarted before, except for finished jobs.
	tried []string
}

func newChange(f Facts, r Request) change {
	c := change{Facts: f, oldRuns: slices.Clone(f.Changed), barred: slices.Concat(f.Barred, r.SecondStarts)}
	for _, in := range r.Stale {
		c.oldRuns = append(c.oldRuns, Unit{Name: in.Unit, Run: in.Invocation})
	}
	c.users = lists.Distinct(c.barred, c.oldRuns.Names())
	unfinished := lists.Filter(f.Restarted, func(u Unit) bool { return !u.is(Done, Ended) })
	c.tried = lists.Union(Units(unfinished).Names(), r.SecondStarts)
	return c
}

// concerned are the units that the notes and the request name.
func (c change) concerned() Units { return c.describe(lists.Union(c.users, c.Waiting, c.tried)) }

func (c change) isUser(u Unit) bool   { return slices.Contains(c.users, u.Name) }
func (c change) wasTried(u Unit) bool { return slices.Contains(c.tried, u.Name) }

// isOutdated reports whether this run of the unit has not got its present secret.
func (c change) isOutdated(u Unit) bool {
	return slices.Contains(c.barred, u.Name) || slices.Contains(c.oldRuns, Unit{Name: u.Name, Run: u.Run})
}

func (c change) ranAtChange(u Unit) bool { return slices.Contains(c.RanAtChange, u.Run) }

// isDue judges a unit that is concerned.
func (c change) isDue(u Unit) bool {
	switch u.State {
	case Absent:
		return false
	case Skipped:
		return true
	case Inactive, Deactivating: // It stays down, unless an earlier try of ours has left it so, or the boot could not start it.
		hasNeverStarted := u.Run == NoRun && c.isUser(u) && c.isWanted(u)
		return c.wasTried(u) || hasNeverStarted
	case Failed, Restarting:
		return c.isUser(u) || c.wasTried(u)
	case Activating:
		return c.wasTried(u) || c.isOutdated(u)
	case Done, Ended: // A finished job that nothing wants reads its secret when it runs next.
		isDaemonThatQuit := u.State == Ended && c.wasTried(u)
		return isDaemonThatQuit || (c.isOutdated(u) && c.isWanted(u))
	default:
		return c.isOutdated(u)
	}
}

// findDue also returns the wanted units that stay down, although they use a changed secret or trigger a due service.
func (c change) findDue() (due Units, stopped []string) {
	for _, u := range c.concerned() {
		// Another restart would make a slow start begin again, so we only wait for it.
		startsWithSecret := u.State == Activating && !c.isOutdated(u) && !c.ranAtChange(u)
		switch {
		case c.isDue(u) && startsWithSecret:
			due = append(due, Unit{u.Name, Starting, NoRun})
		case c.isDue(u):
			due = append(due, u)
		case u.State == Inactive && c.isUser(u) && c.isWanted(u):
			stopped = append(stopped, u.Name)
		}
	}
	due = append(due, c.wantedBeside(due, c.leftBehind(due))...)
	due = append(due, c.wantedBeside(due, c.casualties(c.Graph, Failed))...)
	due = append(due, c.wantedBeside(due, c.describe(lists.Union(c.Supplied)).in(Failed, Skipped))...)
	triggers := c.wantedBeside(due, c.triggersOf(due.in(Skipped, Failed)))
	return append(due, triggers.in(Failed)...), append(stopped, triggers.in(Inactive).Names()...)
}

// leftBehind returns the dependents that run since before the change, although their unit has started since, as in a switch.
// systemd passes on only a restart.
func (c change) leftBehind(due Units) Units {
	upToDate := c.describe(lists.Union(c.users)).in(runningOr(Done, Ended)...).without(due.Names())
	return lists.Filter(c.dependents(upToDate.Names(), running...), c.ranAtChange)
}

// mayHaveCasualties reports whether dependents can be down without a note of ours. A failed deploy that has left unproven secrets
// may have brought them down, and its notes are gone. A secret outside our folder can start them before we have looked.
func (c change) mayHaveCasualties() bool { return (c.HasUnproven || c.HasOutside) && !c.Restored }

// casualties returns such dependents that are in one state.
func (c change) casualties(g Graph, state State) Units {
	if !c.mayHaveCasualties() {
		return nil
	}
	return g.dependents(c.users, runningOr(Failed, state)...).in(state).withoutRuns()
}

// triggersOf returns the sockets, paths and timers of services. systemd gives up on one whose service doesn't start. A stopped
// socket counts as failed, because it can't start once we have started its service.
func (c change) triggersOf(services Units) Units {
	triggers := c.related(services.Names(), "TriggeredBy")
	for i, u := range triggers {
		if u.State == Inactive && path.Ext(u.Name) == ".socket" {
			triggers[i].State = Failed
		}
	}
	return triggers
}

// wantedDependents returns those of the due units that run or are skipped, or that are down with one of them. A failed restart
// leaves the first kind down, and a good one doesn't start the second.
func (c change) wantedDependents(due Units) Units {
	upOrSkipped := c.dependents(due.Names(), runningOr(Skipped)...)
	down := c.dependents(due.in(Failed, Skipped, Inactive).Names(), Inactive)
	return c.wantedBeside(due, slices.Concat(upOrSkipped, down)).withoutRuns()
}
