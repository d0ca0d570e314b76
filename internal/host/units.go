package host

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Unit is all that one reading says about a unit. [State] lists the failed ones, because that is part of the JSON.
type Unit struct {
	Name string
	// Load and Active are its LoadState and ActiveState. They are empty for a unit that simply runs.
	Load, Active string
	// WantedBy are the units that pull it in, by whatever kind of dependency.
	WantedBy []string
	// Triggered is whether a socket, timer, path or automount starts it when needed.
	Triggered bool
	// ServiceRuns is whether it is a socket whose service is active.
	ServiceRuns bool
	// Skipped is whether a condition that was not met kept it from starting.
	Skipped bool
	// Queued is whether a job for it still waits or runs.
	Queued bool
	// Done is whether its work ended by itself, so nobody told it to stop.
	Done bool
	// ReloadFailed is whether its last reload failed.
	ReloadFailed bool
	// Run is the id of its last start; a reload of systemd or of the unit keeps it.
	Run string
	// Oneshot is whether it is a service of that type.
	Oneshot bool
	// Busy is whether its main process runs.
	Busy bool

	// Before is its state before the activation, if the reading is [Host.Compared] and the unit didn't run then or doesn't now.
	Before *Unit
	// Deaf says that a socket is active, but doesn't listen on its present addresses.
	Deaf bool
	// Stopped says that a wanted service has run and is inactive now. Only a status reads that, and the probe of an up-to-date host.
	Stopped bool
	// Interrupted says that a service's run from before the activation was told to stop, and that it doesn't run now.
	Interrupted bool
	// Recovered says that systemd has restarted a service, and that it has been steady since.
	Recovered bool
	// Started says that its last start since the activation began has succeeded. It is read only for units that have failed.
	Started bool
	// Restarted says that it was active before this deploy's switch, and is again after another start.
	Restarted bool
	// Worker says that a service has ended without a failure, and that systemd starts it again.
	Worker bool
	// Transient says that a program has made a failed unit at run time, or that a socket has started it for one connection.
	Transient bool
	// EarlierJob says that its failed run was a job that was under way before the activation.
	EarlierJob bool
	// TimerJob says that a failed service is the job of a timer, whoever has started this run.
	TimerJob bool
	// SameJobIn is set for a failed service that nothing but a timer has started. It has the systems that define the service,
	// its timers and what it needs as the running system does.
	SameJobIn []string
	// SameNetworkIn is set for a failed unit that only waits for the network, if the host has kept its addresses and default
	// routes. It has the systems with the same network settings as the running one.
	SameNetworkIn []string
	// Retry is set for a failing service that may yet recover. Only the watch after a deploy reads it.
	Retry Retry
	// SameContainerIn is set for a NixOS container with failed units. It has the systems that define it as the running system does.
	SameContainerIn []string
	// UnreadInside says that a NixOS container has not listed its failed units.
	UnreadInside bool
}

// Retry describes a service that has crashed, and that systemd has not given up.
type Retry struct {
	// Invocation is the id of its last start.
	Invocation string
	// Up says that it runs again, but too briefly to count as recovered. Otherwise its restart is due within a minute.
	Up bool
}

// Units are those about which a reading has something to say, sorted by name. All others run.
type Units []Unit

// ByName indexes the units. The zero value for any other name is a unit that runs.
func (us Units) ByName() map[string]Unit {
	all := make(map[string]Unit, len(us))
	for _, u := range us {
		all[u.Name] = u
	}
	return all
}

// Where returns the units for which keep is true.
func (us Units) Where(keep func(Unit) bool) Units { return lists.Filter(us, keep) }

// Names returns those of the units for which keep is true.
func (us Units) Names(keep func(Unit) bool) []string {
	return lists.Map(us.Where(keep), func(u Unit) string { return u.Name })
}

// Before returns the units as they were before the activation.
func (us Units) Before() (earlier Units) {
	for _, u := range us {
		if u.Before != nil {
			earlier = append(earlier, *u.Before)
		}
	}
	return earlier
}

// Lines are the units in the form that a host prints, as far as a later comparison needs them.
func (us Units) Lines() []string {
	return lists.Map(us, func(u Unit) string {
		return u.Name + " ActiveState=" + u.Active + " WantedBy=" + strings.Join(u.WantedBy, " ")
	})
}

// unitLines collects the lines of an answer about one unit.
type unitLines struct {
	// facts has all but the properties, which can come in several lines.
	facts      Unit
	properties string

	failure failureFacts
	stop    stopFacts
	start   startFacts
	// asTrigger has the readings of a unit that starts a failed service.
	asTrigger []systemd.Unit
}

// answeredUnits has the lines of each unit that an answer names.
type answeredUnits map[string]*unitLines

func (l *unitLines) parse(properties string) systemd.Unit {
	return systemd.ParseLine(l.facts.Name, properties)
}

// parseUnits makes one value of each unit's lines. A unit that has failed again has not recovered.
func parseUnits(all answeredUnits, failed func(unit string) bool) (units Units) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		lines := all[name]
		shown := lines.parse(lines.properties)
		isStopped := all.isStopped(lines.stop.inactive)
		if isStopped {
			shown = stateOfStopped(lines.stop.inactive, shown)
		}

		u := lines.facts.described(shown)
		u.Stopped = isStopped
		u.Interrupted = all.isInterrupted(name)
		u.Started = lines.start.hasStarted()
		u.Recovered = u.Recovered && !failed(name)
		all.excuse(&u, lines.failure)
		units = append(units, u)
	}
	return units
}

// described adds systemd's properties; see org.freedesktop.systemd1(5). read_states leaves out those that say nothing.
func (u Unit) described(shown systemd.Unit) Unit {
	u.Load, u.Active = shown["LoadState"], shown["ActiveState"]
	u.Triggered = shown["TriggeredBy"] != ""
	u.ServiceRuns = shown["ServiceRuns"] == "yes"
	u.Queued = shown["Job"] != ""
	u.ReloadFailed = shown["ReloadResult"] != ""
	u.Oneshot = shown["Type"] == "oneshot"
	u.Run = shown["InvocationID"]
	u.Skipped = shown["ConditionResult"] != "yes" && shown.Number("ConditionTimestampMonotonic") > 0
	u.WantedBy = shown.Dependents()
	// A unit that is told to stop leaves its active state first, and its process ends after
	// that. One that was never active, as most oneshots, has done its work when it ends. But one that
	// should have said that it is ready was cancelled.
	began := shown.Number("ExecMainStartTimestampMonotonic")
	ended := shown.Number("ExecMainExitTimestampMonotonic")
	left := shown.Number("ActiveExitTimestampMonotonic")
	u.Busy = shown["SubState"] == "running" || began > 0 && ended == 0
	endedWhileActive := ended <= left
	ranAsJob := began >= left && !strings.HasPrefix(shown["Type"], "notify")
	u.Done = shown["RemainAfterExit"] != "yes" && ended > 0 && (endedWhileActive || ranAsJob)
	return u
}
