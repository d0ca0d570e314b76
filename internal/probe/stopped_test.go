package probe

import "testing"

const etcUnits = "/etc/systemd/system/"

func TestStoppedServices(t *testing.T) {
	const stopped = inactive + "FragmentPath=" + etcUnits + "a.service ActiveExitTimestampMonotonic=5 WantedBy=multi-user.target "
	checkUnits(t, "stopped.sh", example{units: units{"a.service": stopped}, call: "say_inactive"}, []example{
		{name: "stopped", want: "stopped a.service"},
		{name: "behind another target", want: "stopped a.service",
			units: units{"a.service": stopped + "WantedBy=db.target", "db.target": inactive + "RequiredBy=x.target", "x.target": "Names=x.target,default.target"}},
		{name: "a job", units: units{"a.service": stopped + "Type=oneshot"}},
		{name: "the bus starts it", units: units{"a.service": stopped + "BusName=org.a"}},
		{name: "another unit replaces it", units: units{"a.service": stopped + "ConflictedBy=b.service"}},
	})
	// A healthy host sends nothing.
	check(t, "stopped.sh", example{units: units{"multi-user.target": ""}, call: "say_inactive"}, []example{
		{name: "it runs", units: units{"a.service": "ActiveExitTimestampMonotonic=5"}},
		{name: "it has never run", units: units{"a.service": inactive}},
		{name: "it is systemd's own", units: units{"systemd-a.service": stopped}},
		{name: "no answer", prepare: withoutSystemd},
	})
}

func TestInterruptedServices(t *testing.T) {
	logs := func(answer string) func(*machine) {
		return func(h *machine) { h.Answer("journalctl", "* MESSAGE_ID=9d1a* INVOCATION_ID=run1 -o cat *", answer) }
	}
	usual := example{call: "say_stops", units: units{"a.service": inactive + "FragmentPath=" + etcUnits + "a.service"}, files: tree{
		baseline:          "x y\na.service ActiveState=activating InvocationID=run1 Type=oneshot\n",
		"/etc/machine-id": "id\n", "/var/log/journal/id/system.journal": "",
	}}
	checkUnits(t, "stopped.sh", usual, []example{
		{name: "it was told to stop", prepare: logs("echo a.service"), want: "interrupted a.service"},
		{name: "it has ended by itself", prepare: logs(":")},
		{name: "it runs", files: tree{invocation + "a.service": "-> x"}},
		{name: "a socket starts it", prepare: logs("echo a.service"), units: units{"a.socket": "FragmentPath=" + etcUnits + "a.socket"}},
		{name: "the activation's own unit costs no question", files: tree{baseline: "x y\ndeploy-ssh-1-test.service ActiveState=active InvocationID=run1\n"},
			prepare: func(h *machine) { h.StandIn("journalctl", "unexpected") }},
		{name: "it was down before", files: tree{baseline: "x y\na.service ActiveState=inactive InvocationID=run1\n"}},
	})
}
