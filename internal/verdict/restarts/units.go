// Package restarts decides which units restart after a change of secrets, in which order, and which are spared. It is pure: the
// scripts of package placement print the [Facts], carry out the [Plan], and print the [Aftermath].
package restarts

import (
	"path"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// State is a unit's ActiveState, or one of the finer states that states.sh in package placement describes.
type State string

const (
	Active       State = "active"
	Activating   State = "activating"
	Reloading    State = "reloading"
	Deactivating State = "deactivating"
	Inactive     State = "inactive"
	Failed       State = "failed"
	Absent       State = "absent"
	Skipped      State = "skipped"
	Done         State = "done"
	Ended        State = "ended"
	Restarting   State = "restarting"
	// Starting is for a due unit that is already starting with its present secret. No host prints it.
	Starting State = "starting"
)

// running are the states of units that systemd stops together with one that they require.
var running = []State{Active, Activating, Reloading, Restarting}

func runningOr(others ...State) []State { return slices.Concat(running, others) }

// NoRun is the run of a unit that has not started yet, or whose run doesn't matter.
const NoRun = "-"

// Unit is a unit at one moment. Run is systemd's InvocationID, which is another one after each start.
type Unit struct {
	Name  string
	State State
	Run   string
}

// String is the line by which the host's notes describe it.
func (u Unit) String() string { return u.Name + " " + string(u.State) + " " + u.Run }

func (u Unit) is(states ...State) bool { return slices.Contains(states, u.State) }

// Units is a list in which the order matters.
type Units []Unit

// Names returns those of all.
func (all Units) Names() []string { return lists.Map(all, func(u Unit) string { return u.Name }) }

func (all Units) in(states ...State) Units {
	return lists.Filter(all, func(u Unit) bool { return u.is(states...) })
}

func (all Units) without(names []string) Units {
	unwanted := lists.Set(names)
	return lists.Filter(all, func(u Unit) bool { return !unwanted[u.Name] })
}

// withoutRuns is for dependents. systemd restarts them or doesn't, so the same run afterwards is no failure.
func (all Units) withoutRuns() Units {
	return lists.Map(all, func(u Unit) Unit { return Unit{u.Name, u.State, NoRun} })
}

// Graph has some units with all their dependents and triggers, and the states of the units that want those.
type Graph struct {
	States     map[string]Unit
	Properties systemd.Units
}

// Describes reports whether it has all these units with their dependents.
func (g Graph) Describes(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return g.Properties[name] == nil })
}

// describe returns the units of these names. One that the host has not described has no state.
func (g Graph) describe(names []string) Units {
	return lists.Map(names, func(name string) Unit { return Unit{name, g.States[name].State, g.States[name].Run} })
}

// related returns the units that some properties of these units name, each once.
func (g Graph) related(names []string, properties ...string) Units {
	var all []string
	for _, name := range names {
		all = append(all, g.Properties[name].List(properties...)...)
	}
	return g.describe(lists.Distinct(all))
}

// dependents returns the units that systemd stops with these, also by way of others. It passes only through units in the given states.
func (g Graph) dependents(names []string, states ...State) (all Units) {
	known := lists.Set(names)
	for len(names) > 0 {
		var next Units
		for _, u := range g.related(names, "RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo") {
			if !known[u.Name] && canBeDependent(u.Name) && u.is(states...) {
				next = append(next, u)
			}
			known[u.Name] = true
		}
		all = append(all, next...)
		names = next.Names()
	}
	return all
}

// canBeDependent leaves out the targets that every service requires, and the kinds of units that nobody can start.
func canBeDependent(name string) bool {
	isEarlyTarget := name == "sysinit.target" || name == "basic.target"
	return !isEarlyTarget && !slices.Contains([]string{".scope", ".slice", ".device"}, path.Ext(name))
}

// isWanted reports whether an active unit pulls this one in. multi-user.target counts in any state, because a unit that fails can
// take it down.
func (g Graph) isWanted(u Unit) bool {
	const mainTarget = "multi-user.target"
	pullers := g.related([]string{u.Name}, "WantedBy", "RequiredBy", "BoundBy", "UpheldBy")
	return u.Name == mainTarget || slices.Contains(pullers.Names(), mainTarget) || len(pullers.in(running...)) > 0
}

// wantedBeside returns the candidates that are wanted, and not listed yet.
func (g Graph) wantedBeside(listed, candidates Units) Units {
	return lists.Filter(candidates.without(listed.Names()), g.isWanted)
}

// inStartOrder sorts units by After=. The order among them is all that counts, so no other unit is followed.
func (g Graph) inStartOrder(names []string) []string {
	among := systemd.Units{}
	realNames := make([]string, len(names))
	asked := map[string][]string{}
	for i, name := range names {
		unit := g.Properties[name]
		realNames[i] = name
		if unit.Name() != "" {
			realNames[i] = unit.Name() // After= names no alias
		}
		among[realNames[i]] = unit
		asked[realNames[i]] = append(asked[realNames[i]], name)
	}
	var sorted []string
	for _, realName := range among.InStartOrder(realNames) {
		sorted = append(sorted, asked[realName]...)
	}
	return sorted
}
