package systemd

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Dependents returns the units that pull this one in. It needs WantedBy, RequiredBy, BoundBy and UpheldBy.
func (u Unit) Dependents() []string { return u.List("WantedBy", "RequiredBy", "BoundBy", "UpheldBy") }

// HasDependents reports whether any unit pulls this one in.
func (u Unit) HasDependents() bool { return len(u.Dependents()) > 0 }

// Triggers returns the timers, sockets, paths and automounts that start the unit. It needs TriggeredBy.
func (u Unit) Triggers() []string { return u.List("TriggeredBy") }

// HasOnlyTimers reports whether the unit has triggers, and all of them are timers.
func (u Unit) HasOnlyTimers() bool {
	isOther := func(trigger string) bool { return path.Ext(trigger) != ".timer" }
	return u.IsTriggeredBy(".timer") && !slices.ContainsFunc(u.Triggers(), isOther)
}

// LastStart is the time since the boot at which the unit's last start began; 0 if systemd remembers none. It needs
// InactiveExitTimestampMonotonic.
func (u Unit) LastStart() time.Duration {
	return time.Duration(u.Number("InactiveExitTimestampMonotonic")) * time.Microsecond
}

// LastStop is the time since the boot at which the unit last became inactive or failed. It needs InactiveEnterTimestampMonotonic.
func (u Unit) LastStop() time.Duration {
	return time.Duration(u.Number("InactiveEnterTimestampMonotonic")) * time.Microsecond
}

// HasStarted reports whether this timer has caused a service's last start. systemd notes the moment at which a timer queues the
// job (timer_enter_running in timer.c), and the start follows within moments. It needs LastTriggerUSecMonotonic.
func (u Unit) HasStarted(service Unit) bool {
	elapsed, isKnown := u.Span("LastTriggerUSecMonotonic")
	delay := service.LastStart() - elapsed
	return isKnown && delay > -time.Second && delay < 5*time.Second
}

// WillElapseAgain reports whether this timer has another time ahead. It needs SubState.
func (u Unit) WillElapseAgain() bool { return u["SubState"] == "waiting" || u["SubState"] == "running" }

// longUnits are those of systemd.time(7) that time.ParseDuration lacks or calls otherwise.
var longUnits = map[string]time.Duration{
	"min":   time.Minute,
	"d":     24 * time.Hour,
	"w":     7 * 24 * time.Hour,
	"month": 2_629_800 * time.Second,
	"y":     31_557_600 * time.Second,
}

// Span returns a property that systemctl prints as a span of time, such as "1min 5.2s", and whether it is one.
func (u Unit) Span(property string) (time.Duration, bool) {
	var total time.Duration
	parts := strings.Fields(u[property])
	for _, part := range parts {
		span, err := parseSpanPart(part)
		if err != nil {
			return 0, false
		}
		total += span
	}
	return total, len(parts) > 0
}

func parseSpanPart(part string) (time.Duration, error) {
	name := strings.TrimLeft(part, "0123456789")
	size, isLong := longUnits[name]
	if !isLong {
		return time.ParseDuration(part)
	}
	count, err := strconv.Atoi(strings.TrimSuffix(part, name))
	return time.Duration(count) * size, err
}

// IsUnknown reports whether systemd has neither a definition of the unit nor a run of it. It needs LoadState and ActiveState.
func (u Unit) IsUnknown() bool {
	return u["LoadState"] == "not-found" && u["ActiveState"] == "inactive"
}

// WaitsForNetwork reports whether that is all that the unit does; see network-online.target in systemd.special(7). It needs Before.
func (u Unit) WaitsForNetwork() bool {
	template, _, _ := strings.Cut(strings.TrimSuffix(u.Name(), ".service"), "@")
	return strings.HasSuffix(template, "-wait-online") && slices.Contains(u.List("Before"), "network-online.target")
}

// EndsWithItsJob reports whether the unit is a oneshot that becomes inactive when its commands have run. It needs Type and RemainAfterExit.
func (u Unit) EndsWithItsJob() bool { return u["Type"] == "oneshot" && u["RemainAfterExit"] != "yes" }

// IsSystemsOwn reports whether the NixOS system has the unit's file, and not a generator or a program. It needs LoadState and FragmentPath.
func (u Unit) IsSystemsOwn() bool {
	file := u["FragmentPath"]
	return u["LoadState"] == "masked" || strings.HasPrefix(file, "/etc/systemd/system/") || strings.HasPrefix(file, "/nix/store/")
}
