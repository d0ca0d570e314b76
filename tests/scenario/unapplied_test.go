package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The stand-in systems leave all accounts alone, which is what NixOS does with these edits.
const unappliedFlake = `{
  outputs = { self }:
    let
      system = name: bob: sysctls: (import ./toplevels { }).mkToplevel {
        inherit name;
        etc."sysctl.d/60-nixos.conf" = sysctls;
        etc.accounts = "${builtins.toFile "users-groups.json" (builtins.toJSON { mutableUsers = true; groups = [ ]; users = [ ({ name = "bob"; } // bob) ]; })}";
      };
      edited = { uid = 1500; hashedPassword = "$6$new"; };
    in {
      first = system "first" { uid = 1200; hashedPassword = "$6$old"; } "vm.swappiness=1";
      edited = [ { name = "w1"; toplevel = system "edited" edited ""; } ];
      withStep = [ { name = "w1"; toplevel = system "again" (edited // { uid = 1600; }) ""; before = [ { name = "uid"; run = "usermod -u 1600 -p '$6$new' bob"; } ]; } ];
    };
}
`

func TestChangesThatNixOSDoesNotApply(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, unappliedFlake)
	run, w1 := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("w1"), "/")
	lacks := func(command string, words ...string) {
		t.Helper()
		out := run(0, command)
		for _, word := range words {
			if strings.Contains(out, word) {
				t.Errorf("%s says %q:\n%s", command, word, out)
			}
		}
	}
	w1(0, "useradd -u 1200 -p '$6$old' bob")
	const uid, password, sysctl = "not applied: bob keeps the uid 1200.*usermod -u 1500 bob", "not applied: bob keeps the old password.*passwd bob", "the removal of the sysctl vm.swappiness"
	run(0, "deploy-ssh plan .#edited --json", "hashedPassword changed: not applied", "1500: not applied", uid, password, sysctl)
	run(0, "deploy-ssh apply .#edited --reboot=needed --settle-time 0 --json", `"verdict":"switched"`, uid, password, sysctl)

	t.Log("the host has what a rollback asks for, and what a step has applied")
	lacks("deploy-ssh rollback .#edited w1 --settle-time 0 --json", "bob keeps")
	lacks("deploy-ssh apply .#withStep --overwrite --settle-time 0 --json", "bob keeps")
}
