package probe

import "testing"

const etcUnits = "/etc/systemd/system/"

func TestStoppedServices(t *testing.T) {
	const (
		wish    = etcUnits + "multi-user.target.wants/a.service"
		stopped = inactive + "ActiveExitTimestampMonotonic=5 "
	)
	noQuestion := func(h *machine) { h.StandIn("systemctl", "unexpected") }
	usual := example{files: tree{wish: "", etcUnits + "a.service": ""}, units: units{"a.service": stopped}, call: "say_stopped | cut -d ' ' -f 2"}
	check(t, "stopped.sh", usual, []example{
		{name: "stopped", want: "a.service"},
		{name: "behind another target", want: "a.service",
			files: tree{wish: absent, etcUnits + "multi-user.target.wants/db.target": "", etcUnits + "db.target": "Requires=db.target a.service\n"}},
		{name: "it stays active without a process", files: tree{etcUnits + "a.service": "Type=oneshot\nRemainAfterExit=true"}, want: "a.service"},
		{name: "it runs", files: tree{invocation + "a.service": "-> x"}, prepare: noQuestion},
		{name: "a job", files: tree{etcUnits + "a.service": "Type=oneshot\n"}, prepare: noQuestion},
		{name: "only a shutdown wants it", files: tree{wish: absent, etcUnits + "shutdown.target.wants/a.service": ""}, prepare: noQuestion},
		{name: "it has never run", units: units{"a.service": inactive}},
		{name: "it has failed", units: units{"a.service": stopped + failed}},
		{name: "the bus starts it", units: units{"a.service": stopped + "BusName=org.a"}},
		{name: "another unit replaces it", units: units{"a.service": stopped + "ConflictedBy=b.service"}},
	})
}

func TestInterruptedServices(t *testing.T) {
	logs := func(answer string) func(*machine) {
		return func(h *machine) { h.Answer("journalctl", "* MESSAGE_ID=9d1a* INVOCATION_ID=run1 -o cat *", answer) }
	}
	usual := example{call: "say_interrupted", files: tree{
		baseline: "x y\na.service ActiveState=activating InvocationID=run1 Type=oneshot\n", etcUnits + "a.service": "",
		"/etc/machine-id": "id\n", "/var/log/journal/id/system.journal": "",
	}}
	check(t, "stopped.sh", usual, []example{
		{name: "it was told to stop", prepare: logs("echo a.service"), want: "interrupted a.service"},
		{name: "it has ended by itself", prepare: logs(":")},
		{name: "it runs", files: tree{invocation + "a.service": "-> x"}},
		{name: "the new system lacks it", files: tree{etcUnits + "a.service": absent}},
		{name: "a socket starts it", files: tree{etcUnits + "a.socket": ""}},
		{name: "it was down before", files: tree{baseline: "x y\na.service ActiveState=inactive InvocationID=run1\n"}},
	})
}
