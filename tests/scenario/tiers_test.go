package scenario_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A short form of TestFaultsOfTheSystem, TestFaultsOfSystemd and TestConfirm, for `make test`.
func TestBusyBrokenAndLockedOutHost(t *testing.T) {
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	play(t, w, web1, []row{
		{fault: "the lock stays held", attribute: "good", flags: budget,
			before: on(web1, fmt.Sprintf(hold, 600)), after: on(web1, "kill $(pgrep -f '^sleep 600')"),
			want: verdict.Locked, code: 1, reason: "(tried 3 times)", stays: true},
		{fault: "the lock is released", attribute: "good", before: on(web1, fmt.Sprintf(hold, 4)), want: verdict.Switched},
		{fault: "a firewall locks us out", attribute: "dropsNew", flags: "--confirm-timeout 2s --settle-time 6s",
			want: verdict.RolledBack, code: 1, reason: "within 2s of the activation", stays: true},
		{fault: "the bus is dead", attribute: "other", before: on(web1, "systemctl stop dbus.socket dbus.service"),
			after: on(web1, "systemctl start dbus.socket dbus.service"),
			want:  verdict.ActivationFailed, code: 1, reason: "Failed to open dbus connection", stays: true},
	})
}

// weekly leaves one part of a scenario out of CI. Later parts must not depend on what it does to the hosts.
func weekly(part func(*testing.T, *identities)) func(*testing.T, *identities) {
	return func(t *testing.T, w *identities) {
		tooltest.Weekly(t)
		part(t, w)
	}
}

// runWeekly is t.Run for a part that [weekly] can't wrap, because its scenario has another kind of world.
func runWeekly(t *testing.T, name string, part func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		tooltest.Weekly(t)
		part(t)
	})
}
