package host

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// Starts is what systemd remembers about some services, which tells whether they have run since an activation began.
type Starts struct {
	// began is a time since the host's boot, as are systemd's timestamps.
	began time.Duration
	units systemd.Units
}

// ParseStarts reads the answer of probe/unstarted.sh. A unit that it lacks counts as one that has run.
func ParseStarts(answer string) Starts {
	first, shown, _ := strings.Cut(answer, "\n\n")
	milliseconds, _ := strconv.ParseInt(strings.TrimPrefix(first, "Began="), 10, 64) // without it, every start counts
	return Starts{began: time.Duration(milliseconds) * time.Millisecond, units: systemd.Parse(shown)}
}

// HasNotStarted reports whether a service has not begun a start since the activation, and isn't about to. It may still run from before.
func (s Starts) HasNotStarted(service string) bool {
	u := s.units[service+".service"]
	isDescribed := u["InactiveExitTimestampMonotonic"] != ""
	// systemd forgets the times of a unit that it unloads. One that another unit wants stays loaded.
	isRemembered := u.LastStart() > 0 || u.HasDependents() || s.hasActiveTrigger(u)
	return isDescribed && isRemembered && u.LastStart() < s.began && u["Job"] == ""
}

// StayedDown reports whether a service has run no command of its present unit since the activation, as when a mount that it requires has failed.
func (s Starts) StayedDown(service string) bool {
	state := s.units[service+".service"]["ActiveState"]
	return s.HasNotStarted(service) && (state == "inactive" || state == "failed")
}

// WaitsForTimer reports whether a service has been down since before the activation, and only timers start it. A socket or a path
// could start it at any moment, and one that is wanted may be down because its migration has failed in another unit.
func (s Starts) WaitsForTimer(service string) bool {
	u := s.units[service+".service"]
	isIdle := u["ActiveState"] == "inactive" && u["Job"] == "" && u.LastStop() < s.began
	return isIdle && !u.HasDependents() && u.HasOnlyTimers() && s.hasActiveTrigger(u)
}

func (s Starts) hasActiveTrigger(u systemd.Unit) bool {
	return slices.ContainsFunc(u.Triggers(), func(trigger string) bool { return s.units[trigger]["ActiveState"] == "active" })
}
