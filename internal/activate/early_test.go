package activate

import (
	"fmt"
	"testing"
)

// The switch begins at second 1000, and reloads systemd at second 1005.
func TestServicesThatStartBeforeTheReload(t *testing.T) {
	const stops = "echo stopping the following units: app.service, app.socket"
	// systemd answers for a service that has started at this second, and that a restart or a stop changes.
	systemd := func(state string, second int, more ...string) lines {
		show := fmt.Sprintf(`s=%d; [ ! -e /run/again ] || s=1009; printf 'Id=app.service\nActiveState=%s\nInactiveExitTimestampMonotonic=%%s000000\n' $s`, second, state)
		return append(more, "-P UnitsLoad*", "echo 1005000000", "*=Id,ActiveState,InactiveExit* show -- app.service", show,
			"restart *", ": >/run/again", "stop *", ": >/run/again")
	}
	reactivated := func(second string) lines { return lines{"* sysinit-reactivation.target", "echo " + second + "000000"} }
	const starts = `mkdir -p /run/systemd/units; : >/run/systemd/units/invocation:app.service`
	changesTo := func(text string) files {
		return files{oldSystem + unitFiles + "app.service": "old", newSystem + unitFiles + "app.service": text, unitFiles + "app.service": text}
	}
	app := changesTo("new")
	// instance answers for app@1-peer.service, which starts during the switch.
	const connects = `mkdir -p /run/systemd/units; : >/run/systemd/units/invocation:app@1-peer.service`
	instance := func(accept string) lines {
		show := `s=1002; [ ! -e /run/again ] || s=1009; printf 'Id=app@1-peer.service\nActiveState=active\nInactiveExitTimestampMonotonic=%s000000\n' $s`
		return systemd("active", 1002, "*InactiveExit* show -- app@1-peer.service", show, "-P Accept show -- app.socket", "echo "+accept)
	}
	template := files{oldSystem + unitFiles + "app@.service": "old", newSystem + unitFiles + "app@.service": "new", unitFiles + "app@.service": "new"}
	once, again := lines{"new test"}, lines{"new test", "restart app.service"}
	runCases(t, runOf(Test), []scriptCase{
		{name: "a timer's job has started it", before: app, onSwitch: stops, systemctl: systemd("active", 1002), actions: again,
			says: lines{"app.service was started from its old unit"}, omits: lines{"Failed"}},
		{name: "it is still starting", before: app, onSwitch: stops, systemctl: systemd("activating", 1002), actions: again},
		{name: "its stop was cancelled", before: app, onSwitch: stops, systemctl: systemd("active", 7), actions: again},
		{name: "the new system lacks it", onSwitch: stops, systemctl: systemd("active", 1002), actions: lines{"new test", "stop app.service"}},
		{name: "systemd refuses the restart", before: app, onSwitch: stops, systemctl: systemd("active", 1002, "restart *", "exit 4"), actions: again,
			status: 4, says: lines{"Failed to restart app.service"}},
		{name: "the switch has started it", before: app, onSwitch: stops, systemctl: systemd("active", 1006), actions: once},
		{name: "it waits for its socket", before: app, onSwitch: stops, systemctl: systemd("inactive", 7), actions: once},
		{name: "the switch has left it running", before: app, systemctl: systemd("active", 7), actions: once},
		{name: "a service has reloaded systemd again", before: app, onSwitch: stops, systemctl: systemd("active", 1002, reactivated("1001")...), actions: once},
		{name: "the target is from an earlier switch", before: app, onSwitch: stops, systemctl: systemd("active", 1002, reactivated("900")...), actions: again},
		{name: "it was down before", before: changesTo("new"), onSwitch: starts, systemctl: systemd("active", 1002), actions: again},
		{name: "and has not changed", before: changesTo("old"), onSwitch: starts, systemctl: systemd("active", 1002), actions: once},
		{name: "or must not restart", before: changesTo("X-RestartIfChanged=false"), onSwitch: starts, systemctl: systemd("active", 1002), actions: once},
		{name: "a job is left alone", before: changesTo("Type=oneshot"), onSwitch: stops, systemctl: systemd("activating", 1002), actions: once},
		{name: "a connection is left alone", before: template, onSwitch: connects, systemctl: instance("yes"), actions: once},
		{name: "also if the new system lacks its service", before: files{oldSystem + unitFiles + "app@.service": "old"},
			onSwitch: "echo stopping the following units: app@1-peer.service", systemctl: instance("yes"), actions: once},
		{name: "another numbered instance is not", before: template, onSwitch: connects, systemctl: instance("no"), actions: lines{"new test", "restart app@1-peer.service"}},
		{name: "an old systemd doesn't tell", before: app, onSwitch: stops, systemctl: systemd("active", 1002, "-P UnitsLoad*", ":"), actions: once},
	})
}
