package probe

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestBootLog(t *testing.T) {
	const (
		boots = "booting system configuration /nix/store/new"
		fails = "Activation script snippet 'setupSecrets' failed (1)"
		other = "booting system configuration /nix/store/container"
		read  = "say_generation | grep ^boot\n"

		failedSwitch = "switching to system configuration /nix/store/new failed (status 2)\n"
		goodSwitch   = "finished switching to system configuration /nix/store/new\n"
	)
	// The running system was linked at the first time, and the booted one at second 100.5.
	host := func(activated string, log ...string) func(*machine) {
		return func(h *machine) {
			h.StandIn("stat", "echo "+activated+" 100.500000000 1.000000000")
			h.Answer("journalctl", "*-t nixos*", "cat /run/switches 2>/dev/null", "*_TRANSPORT=kernel", "[ -e /run/vacuumed ] || "+scripttest.Print(log...))
		}
	}
	const before, after = "100.400000000", "101.100000000"
	check(t, "observe.sh", example{files: tree{"/nix/store/new": folder, "/run/booted-system": "-> /nix/store/new", "/run/current-system": "-> /nix/store/new"}, call: read}, []example{
		{name: "a good boot", prepare: host(before, boots)},
		{name: "a failed snippet", prepare: host(before, boots, fails, fails), want: "boot-snippet setupSecrets"},
		{name: "in the same tick", prepare: host("100.500000000", boots, fails), want: "boot-snippet setupSecrets"},
		{name: "an activation has followed", prepare: host(after, boots, fails)},
		{name: "with the clock set back", prepare: host(before, boots, fails), call: "ln -sfn /nix/store /run/current-system\n" + read},
		{name: "another tool's switch has failed too", prepare: host(after, boots, fails), files: tree{"/run/switches": failedSwitch}, want: "boot-snippet setupSecrets"},
		{name: "after one that succeeded", prepare: host(after, boots, fails), files: tree{"/run/switches": goodSwitch + failedSwitch}},
		{name: "our own switch has its own record", prepare: host(after, boots, fails), files: tree{"/run/switches": failedSwitch, "/run/deploy-ssh/activated": "id"}},
		{name: "the journal is vacuumed", prepare: host(before, boots, fails), call: read + "touch /run/vacuumed\n" + read, want: "boot-snippet setupSecrets; boot-snippet setupSecrets"},
		{name: "and then a switch succeeds", prepare: host(after), files: tree{"/run/deploy-ssh-boot-failure": "boot-snippet setupSecrets\n"}},
		{name: "the log is a file", prepare: host(before), files: tree{"/run/log/stage-2-init.log": "running activation script...\n" + fails + "\n"}, want: "boot-snippet setupSecrets"},
		{name: "without a failure", prepare: host(before), files: tree{"/run/log/stage-2-init.log": "running activation script...\n"}},
		{name: "nixos-init", prepare: host("100.550000000"), call: "say_generation | grep ^link", want: "link-times 100.500000000 100.500000000 1.000000000"},
		{name: "a switch to the booted system", prepare: host(after), call: "say_generation | grep ^link", want: "link-times 101.100000000 100.500000000 1.000000000"},
		{name: "that of a container has failed", prepare: host(before, boots, other, fails)},
		{name: "and the host's own log is gone", prepare: host(before, other, fails), want: "boot-unlogged yes"},
		{name: "a line long after the boot", prepare: host(before, slices.Concat([]string{boots}, slices.Repeat([]string{"x"}, 1100), []string{fails})...)},
	})
}
