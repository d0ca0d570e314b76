package probe

import "testing"

func TestSecondStarts(t *testing.T) {
	const (
		waits   = justStarted + pausing + "Result=exit-code RestartUSec=5min "
		healthy = "SubState=running InvocationID=second"
		// The output has the services that got a second start, those that fail in the end, and the seconds of the wait.
		call = `announce() { echo "$2"; }; rested=0; await_recovery 0 announce | grep -v alive; look all; failed_units; uptime; echo $((at / 1000 - 1000))`
	)
	becomes := func(state string) func(*machine) {
		return func(h *machine) { h.SetUnitsOnStart(units{"a.service": state}) }
	}
	functions := script("secondstart.sh", nil, Scripts.Program("failures.sh", nil))
	check(t, "steady.sh", example{units: units{"a.service": waits}, prepare: withJournal(""), call: functions + call}, []example{
		{name: "a client that has lost its server", prepare: becomes(healthy), want: "a.service; 10"},
		{name: "it fails again", prepare: becomes(waits), want: "a.service; a.service; 10"},
		{name: "it must outlive a short run", units: units{"a.service": waits + "ExecMainStartTimestampMonotonic=1000000 ExecMainExitTimestampMonotonic=21000000"},
			prepare: becomes(healthy), want: "a.service; 25"},
		{name: "but not a long one", units: units{"a.service": waits + "ExecMainStartTimestampMonotonic=1000000 ExecMainExitTimestampMonotonic=901000000"},
			prepare: becomes(healthy), want: "a.service; 10"},
		{name: "it had failed before", files: tree{baseline: "x y\na.service\n"}, want: "a.service; 0"},
		{name: "a timer's job", units: units{"a.service": waits + "TriggeredBy=a.timer"}, want: "a.service; 0"},
		{name: "a worker that rests", units: units{"a.service": pausing + "RestartUSec=5min"}, want: "0"},
		{name: "systemd has given up", units: units{"a.service": failed}, want: "a.service; 0"},
	})
}
