package host

import (
	"strconv"
	"strings"
)

// Unit is what a host's systemd says of one unit.
type Unit struct {
	Name string
	// Load and Active are its LoadState and ActiveState.
	Load, Active string
	// WantedBy are the units that pull it in, by whatever kind of dependency.
	WantedBy []string
	// Triggered is whether a socket, timer, path or automount starts it when needed.
	Triggered bool
	// Skipped is whether a condition that was not met kept it from starting.
	Skipped bool
	// Queued is whether a job for it still waits or runs.
	Queued bool
	// Done is whether its work ended by itself, so nobody told it to stop.
	Done bool
	// ReloadFailed is whether its last reload failed, so it keeps its old settings.
	ReloadFailed bool
	// Run is the id of its last start; a reload of systemd or of the unit keeps it.
	Run string
	// Oneshot is whether it is a service of that type.
	Oneshot bool
	// Busy is whether its main process runs.
	Busy bool
}

// TimerJob is a timer's service that has failed.
type TimerJob struct {
	Unit string
	// SameIn is a system that defines it, its timers and the services that it needs as the running system does.
	SameIn string
}

func parseTimerJob(h *Host, value string) error {
	unit, system, _ := strings.Cut(value, " ")
	h.TimerJobs = append(h.TimerJobs, TimerJob{Unit: unit, SameIn: system})
	return nil
}

// Units are those of a host that don't run or whose reload failed; all others run.
type Units []Unit

// ByName has the first unit of each name.
func (us Units) ByName() map[string]Unit {
	all := make(map[string]Unit, len(us))
	for _, u := range us {
		if _, known := all[u.Name]; !known {
			all[u.Name] = u
		}
	}
	return all
}

// Lines are the units in the form that a host prints, as far as a later comparison needs them.
func (us Units) Lines() (lines []string) {
	for _, u := range us {
		lines = append(lines, u.Name+" ActiveState="+u.Active+" WantedBy="+strings.Join(u.WantedBy, " "))
	}
	return lines
}

// parseUnit reads a line of unit_states: a name and properties of systemd's, see
// org.freedesktop.systemd1(5). A property that says nothing is left out.
func parseUnit(line string) Unit {
	name, rest, _ := strings.Cut(line, " ")
	has := map[string][]string{}
	key := ""
	for _, word := range strings.Fields(rest) {
		if k, v, ok := strings.Cut(word, "="); ok {
			key, word = k, v
		}
		has[key] = append(has[key], word) // a list goes on in the next word
	}
	is := func(key string) string { return strings.Join(has[key], " ") }
	at := func(key string) uint64 {
		n, _ := strconv.ParseUint(is(key), 10, 64)
		return n
	}
	u := Unit{
		Name: name, Load: is("LoadState"), Active: is("ActiveState"),
		Triggered: is("TriggeredBy") != "", Queued: is("Job") != "", ReloadFailed: is("ReloadResult") != "",
		Oneshot: is("Type") == "oneshot",
		Run:     is("InvocationID"),
		Skipped: is("ConditionResult") != "yes" && at("ConditionTimestampMonotonic") > 0,
	}
	for _, by := range []string{"WantedBy", "RequiredBy", "BoundBy", "UpheldBy"} {
		u.WantedBy = append(u.WantedBy, has[by]...)
	}
	// A unit that is told to stop leaves its active state first, and its process ends after
	// that. One that was never active, as most oneshots, has done its work when it ends. But one that
	// should have said that it is ready was cancelled.
	began, ended, left := at("ExecMainStartTimestampMonotonic"), at("ExecMainExitTimestampMonotonic"), at("ActiveExitTimestampMonotonic")
	u.Busy = is("SubState") == "running" || began > 0 && ended == 0
	u.Done = is("RemainAfterExit") != "yes" && ended > 0 && (ended <= left || began >= left && !strings.HasPrefix(is("Type"), "notify"))
	return u
}
