package probe

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

func TestBootLog(t *testing.T) {
	const (
		boots = "booting system configuration /nix/store/new"
		fails = "Activation script snippet 'setupSecrets' failed (1)"
		other = "booting system configuration /nix/store/container"
	)
	// The running system was linked at the first time, and the booted one at second 100.5.
	host := func(activated string, log ...string) func(*machine) {
		return func(h *machine) {
			h.StandIn("stat", "echo "+activated+" 100.500000000 1.000000000")
			h.StandIn("journalctl", scripttest.Print(log...))
		}
	}
	const before, after = "100.400000000", "100.600000000"
	check(t, "observe.sh", example{files: tree{"/nix/store/new": folder, "/run/booted-system": "-> /nix/store/new"}, call: "current=/nix/store/new; say_generation | grep ^boot"}, []example{
		{name: "a good boot", prepare: host(before, boots)},
		{name: "a failed snippet", prepare: host(before, boots, fails, fails), want: "boot-snippet setupSecrets"},
		{name: "in the same tick", prepare: host("100.500000000", boots, fails), want: "boot-snippet setupSecrets"},
		{name: "an activation has followed", prepare: host(after, boots, fails)},
		{name: "with the clock set back", prepare: host(before, boots, fails), call: "current=/nix/store/other; say_generation | grep ^boot"},
		{name: "that of a container has failed", prepare: host(before, boots, other, fails)},
		{name: "and the host's own log is gone", prepare: host(before, other, fails), want: "boot-unlogged yes"},
		{name: "a line long after the boot", prepare: host(before, slices.Concat([]string{boots}, slices.Repeat([]string{"x"}, 1100), []string{fails})...)},
	})
}
