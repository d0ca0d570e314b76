package host

import (
	"slices"
	"strconv"
	"strings"
)

// Starts is what systemd remembers about some services, which tells whether they have run since an activation began.
type Starts struct {
	// began is the host's uptime in microseconds, as are systemd's timestamps.
	began int64
	units map[string]properties
}

type properties map[string]string

// ParseStarts reads the answer of probe/unstarted.sh. A unit that it lacks counts as one that has run.
func ParseStarts(answer string) Starts {
	s := Starts{units: map[string]properties{}}
	for block := range strings.SplitSeq(answer, "\n\n") {
		p := properties{}
		for line := range strings.Lines(block) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			p[key] = value
		}
		if milliseconds, err := strconv.ParseInt(p["Began"], 10, 64); err == nil {
			s.began = milliseconds * 1000
		} else if s.units[p["Id"]] == nil {
			s.units[p["Id"]] = p
		}
	}
	return s
}

// HasNotStarted reports whether a service has not begun a start since the activation, and isn't about to. It may still run from before.
func (s Starts) HasNotStarted(service string) bool {
	p := s.units[service+".service"]
	lastStart, err := strconv.ParseInt(p["InactiveExitTimestampMonotonic"], 10, 64)
	// systemd forgets the times of a unit that it unloads. One that another unit wants stays loaded.
	isRemembered := lastStart > 0 || p.isWanted() || s.hasActiveTrigger(p)
	return err == nil && lastStart < s.began && isRemembered && p["Job"] == ""
}

// StayedDown reports whether a service has run no command of its present unit since the activation, as when a mount that it requires has failed.
func (s Starts) StayedDown(service string) bool {
	state := s.units[service+".service"]["ActiveState"]
	return s.HasNotStarted(service) && (state == "inactive" || state == "failed")
}

// WaitsForTimer reports whether a service has been down since before the activation, and only timers start it. A socket or a path
// could start it at any moment, and one that is wanted may be down because its migration has failed in another unit.
func (s Starts) WaitsForTimer(service string) bool {
	p := s.units[service+".service"]
	lastStop, _ := strconv.ParseInt(p["InactiveEnterTimestampMonotonic"], 10, 64)
	hasOtherTrigger := slices.ContainsFunc(strings.Fields(p["TriggeredBy"]), func(unit string) bool { return !strings.HasSuffix(unit, ".timer") })
	isIdle := p["ActiveState"] == "inactive" && p["Job"] == "" && lastStop < s.began
	return isIdle && !p.isWanted() && !hasOtherTrigger && s.hasActiveTrigger(p)
}

func (s Starts) hasActiveTrigger(p properties) bool {
	return slices.ContainsFunc(strings.Fields(p["TriggeredBy"]), func(unit string) bool { return s.units[unit]["ActiveState"] == "active" })
}

func (p properties) isWanted() bool { return p["WantedBy"]+p["RequiredBy"]+p["BoundBy"] != "" }
