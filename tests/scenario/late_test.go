package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const lateFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      units."db.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nExecStart=/bin/sleep infinity"; };
      node = name: more: [ ({ name = "w1"; toplevel = mkToplevel { inherit name units; }; } // more) ];
      after = [ { name = "enable"; run = "true"; } ];
    in {
      first = mkToplevel { name = "first"; };
      unlisted = node "unlisted" { };
      tidied = node "tidied" { };
      tested = node "tested" { inherit after; };
      secret = node "secret" { inherit after; secrets.password.file = "/root/password"; };
    };
}
`

// Things go wrong after the phases that judge a host.
func TestFaultsAtTheEnd(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, lateFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	w.sh(t, r.Deployer, "echo swordfish >/root/password")
	// deploy runs the fault on the host ahead of each call of the program.
	deploy := func(args, program, fault string, code int, words ...string) {
		t.Helper()
		w.sh(t, w1, "p="+program+"; mkdir -p /real; cp /usr/bin/$p /real; cat >/fault <<'END'\n#!/bin/sh\n"+fault+
			"\nexec /real/${0##*/} \"$@\"\nEND\nchmod +x /fault; mv /fault /usr/bin/$p")
		defer w.sh(t, w1, "mv /real/* /usr/bin")
		has(t, w.call(t, "apply --settle-time 0s --json "+args, code, "").Stdout, words...)
	}
	again := func(args, verdict string) {
		t.Helper()
		has(t, w.call(t, "apply --settle-time 0s --json "+args, 0, "").Stdout, `"verdict":"`+verdict)
	}

	deploy(".#unlisted", "systemctl", `case "$(readlink -f /nix/var/nix/profiles/system) $*" in *-unlisted*list-units*) exit 1 ;; esac`,
		3, "the units could not be listed")
	again(".#unlisted", "switched")

	// The host goes down once, when it is about to forget its steps.
	const reboots = `case $* in */deploy-ssh/steps.new*) mkdir /real/.$(basename $(readlink /run/current-system)) && systemctl reboot -f && sleep 60 ;; esac`
	deploy(".#tested --goal test", "rm", reboots, 1, `"verdict":"rebooted"`)
	deploy(".#secret", "rm", reboots, 4, "the host has lost its secrets", `"rebooted":true`)
	again(".#secret", "updated")

	deploy(".#tidied --keep-generations 1", "sync", `! ls /nix/var/nix/profiles/deploy-ssh-removed-* || systemctl kill -s KILL db`,
		0, "failed after the boot entry was made: db.service")
}
