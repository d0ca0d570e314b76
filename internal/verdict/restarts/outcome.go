package restarts

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// These are states after a restart that no host prints.
const (
	notRestarted State = "not-restarted"
	unknown      State = "unknown"
)

// Outcome says what has become of the units. It lacks the reading of the host.
func (p Plan) Outcome(a Aftermath) verdict.Renewed {
	renewed := verdict.Renewed{Absent: p.absent, Busy: p.busy, Own: p.own, Broken: p.broken, Starved: a.starved()}
	restarted := slices.Concat(p.earlier, p.All())
	if a.Undone {
		restarted = nil
	}
	// Somebody may have stopped these dependents on purpose, so they get only a note.
	stoppedDependents := a.Restarted.wantedBeside(restarted, p.change.casualties(a.Restarted, Inactive))
	renewed.Stopped = slices.Concat(p.stopped, stoppedDependents.Names())

	for _, u := range restarted {
		before, after := p.change.firstState(u), a.Steady.States[u.Name]
		isSkippedDependent := after.State == Skipped && !p.change.isUser(u)
		switch {
		case before == Skipped && after.State == Skipped: // It has another condition, which has nothing to do with us.
		case isSkippedDependent && before == Inactive:
		case isSkippedDependent: // It may be meant to run only once.
			renewed.Stopped = append(renewed.Stopped, u.Name)
		default:
			result := resultOf(Unit{u.Name, before, u.Run}, after)
			renewed.Restarted = append(renewed.Restarted, verdict.Restarted{Name: u.Name, Before: string(before), After: string(result)})
		}
	}
	return renewed
}

// firstState is that of a unit before any of our restarts, because an earlier try can have caused the one that this try has found.
func (c change) firstState(u Unit) State {
	if i := slices.IndexFunc(c.Restarted, func(earlier Unit) bool { return earlier.Name == u.Name }); i >= 0 {
		return c.Restarted[i].State
	}
	return u.State
}

func resultOf(before, after Unit) State {
	if before.State == Ended && after.State == Ended { // It is a job, and no daemon.
		after.State = Done
	}
	hasSameRun := before.Run != NoRun && before.Run == after.Run
	if hasSameRun && after.is(Active, Reloading, Restarting, Done) { // systemd can refuse a restart.
		return notRestarted
	}
	return cmp.Or(after.State, unknown)
}

// starved returns the wanted units that are down for a secret which stays missing. The unit of a colmena key keeps activating while
// it waits for its file, and only its dependents are wanted.
func (a Aftermath) starved() []string {
	down := a.Lacking.describe(a.Unsupplied).in(Failed, Skipped, Activating)
	dependents := a.Lacking.dependents(down.Names(), Inactive, Failed)
	return a.Lacking.wantedBeside(nil, slices.Concat(down, dependents)).Names()
}
