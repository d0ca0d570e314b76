package host

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// startFacts is what probe/started.sh prints about a unit that has failed before or during an activation.
type startFacts struct {
	// events are the last that the journal has since the activation began.
	events []systemd.Event

	// The rest is for a unit whose starts the journal lacks, as with LogLevelMax=notice. The times count from the boot.
	shown       systemd.Unit
	switchBegan time.Duration
	// lastFailure is 0 if the journal has none.
	lastFailure time.Duration
	hasTimes    bool
}

func parseEvents(u *unitLines, ids string) {
	for id := range strings.FieldsSeq(ids) {
		u.start.events = append(u.start.events, systemd.Event(id))
	}
}

// parseStartTimes reads when the switch began in milliseconds, and the unit's last failure in microseconds.
func parseStartTimes(u *unitLines, times string) {
	first, second, _ := strings.Cut(times, " ")
	began, beganErr := strconv.ParseInt(first, 10, 64)
	failed, failedErr := strconv.ParseInt(second, 10, 64)
	u.start.switchBegan = time.Duration(began) * time.Millisecond
	u.start.lastFailure = time.Duration(failed) * time.Microsecond
	u.start.hasTimes = beganErr == nil && failedErr == nil
}

// hasStarted reports whether the unit's last start since the activation began has succeeded, whoever has made it.
func (f startFacts) hasStarted() bool {
	if slices.Contains(f.events, systemd.Started) || slices.Contains(f.events, systemd.Succeeded) {
		return endsWith(f.events, systemd.Started) || endsWith(f.events, systemd.Started, systemd.Succeeded)
	}
	isAtRest := f.shown["ActiveState"] == "active" || f.shown["ActiveState"] == "inactive"
	// A switch resets the result, so the journal must agree.
	hasFailed := f.shown["Result"] != "success" || f.lastFailure > f.shown.LastStart()
	return f.hasTimes && isAtRest && !hasFailed && f.shown.LastStart() > f.switchBegan
}

func endsWith(events []systemd.Event, last ...systemd.Event) bool {
	return len(events) >= len(last) && slices.Equal(events[len(events)-len(last):], last)
}

// wasRestartedBySwitch judges a unit that was active before a switch, and is again after another start. No switch has caused
// systemd's own restarts, the jobs of timers, or the starts of users' managers.
func wasRestartedBySwitch(u systemd.Unit) bool {
	belongsToLogin := strings.HasPrefix(u.Name(), "user@") || strings.HasPrefix(u.Name(), "user-runtime-dir@")
	startsByItself := u.Number("NRestarts") > 0 || u.IsTriggeredBy(".timer")
	return !belongsToLogin && !startsByItself && u["Transient"] != "yes"
}

// worksAgain judges a service that systemd has restarted: it runs, or it has done its job.
func worksAgain(u systemd.Unit) bool {
	hasFailed := u["Result"] != "" && u["Result"] != "success"
	isDone := u["ActiveState"] == "inactive" && u["Type"] == "oneshot"
	return !hasFailed && (u["ActiveState"] == "active" || isDone)
}
