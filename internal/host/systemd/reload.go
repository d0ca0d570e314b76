package systemd

import (
	"regexp"
	"time"
)

// Reload is the last reload of a service.
type Reload struct {
	HasSucceeded bool
	// Began is the time of day. For a service without ExecReload, systemd only tells when the reload ended.
	Began time.Time
	// EndedMilliseconds is by the monotonic clock.
	EndedMilliseconds int64
}

// date matches what systemctl prints with --timestamp=us in UTC, at the start of a command or as a whole value.
var date = regexp.MustCompile(`(?:^|start_time=\[)\w+ ([0-9-]+ [0-9:.]+)`)

// LastReload returns false if the service has not reloaded since its start. A reload is a change of state that leaves it active.
// It needs the properties ReloadResult, ExecReload, StateChangeTimestamp and the monotonic ones of that and of ActiveEnterTimestamp.
func (u Unit) LastReload() (Reload, bool) {
	changed := u.Number("StateChangeTimestampMonotonic")
	reload := Reload{HasSucceeded: u["ReloadResult"] == "success", EndedMilliseconds: changed / 1000}
	for _, match := range date.FindAllStringSubmatch(u["StateChangeTimestamp"]+" "+u["ExecReload"], -1) {
		began, err := time.Parse(time.DateTime, match[1])
		if err == nil && (reload.Began.IsZero() || began.Before(reload.Began)) {
			reload.Began = began
		}
	}
	return reload, changed > u.Number("ActiveEnterTimestampMonotonic")
}
