package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The files w1 and w2 name each node's system. Its service restarts with every new one, and dies when /run has a file of that name.
const runsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: let label = builtins.readFile (./. + "/${name}"); in {
        deploy.settle = "0s";
        toplevel = mkToplevel {
          inherit name label;
          units."app.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "[Service]\nExecStart=/bin/sh -c 'until test -e /run/${label}; do sleep 0.5; done; exit 1'\n";
          };
        };
      };
    in {
      first = mkToplevel { name = "first"; };
      nodes = { rollout.canary = 1; w1 = node "w1"; w2 = node "w2"; };
    };
}`

//test:slow
func TestHostsRememberARun(t *testing.T) {
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22)}}, runsFlake)
	run := rigworld.Script(t, r.Deployer, rigworld.Flake)
	w1, w2 := rigworld.Script(t, r.Host("w1"), "/"), rigworld.Script(t, r.Host("w2"), "/")
	const elsewhere = "export XDG_STATE_HOME=$(mktemp -d); "
	commit := func(first, second string) string { return "printf " + first + " >w1; printf " + second + " >w2; " }
	have := func(first, second string) {
		t.Helper()
		w1(0, "cat /run/current-system/nixos-version", "^"+first)
		w2(0, "cat /run/current-system/nixos-version", "^"+second)
	}
	interruptedInThePause := `: >/root/out; env --default-signal=INT deploy-ssh apply --pause 5m >/root/out 2>&1 &
		until grep -q "watching w1" /root/out || ! kill -0 $!; do sleep 0.2; done; kill -INT $!; wait $!`
	run(0, commit("v1", "v1")+"deploy-ssh apply")

	t.Log("a bare --run names a newer run, which any machine can undo")
	run(0, commit("v1", "v2")+elsewhere+"deploy-ssh apply --pause 1h")
	run(2, "deploy-ssh rollback --run=20200101T000000.000Z-1", "neither")
	run(2, elsewhere+"deploy-ssh rollback --run", "has no report", `rollback --run=\d+T`)
	run(0, "deploy-ssh rollback --run 2>&1 | tee /root/out", `is\s+not\s+the\s+last\s+deploy`)
	have("v1", "v2")
	run(0, `eval "$(grep -om1 'deploy-ssh rollback --run=.*' /root/out)"`)
	have("v1", "v1")

	t.Log("a newer run also counts on a host that ours found up to date")
	run(0, commit("ours", "v1")+"deploy-ssh apply")
	run(0, commit("ours", "theirs")+elsewhere+"deploy-ssh apply")
	run(0, "deploy-ssh rollback --run 2>&1 | tee /root/out", `has\s+changed\s+w2`)
	run(0, `eval "$(grep -om1 'deploy-ssh rollback --run=.*' /root/out)"`)
	have("ours", "v1")
	run(0, "deploy-ssh rollback --run")
	have("v1", "v1")

	t.Log("a retry finishes the watch, and belongs to its run")
	run(130, commit("v3", "v3")+interruptedInThePause)
	run(0, "deploy-ssh apply --retry-failed --pause 1s", "its watch did not finish", "watching w1")
	run(0, "deploy-ssh rollback --run")
	have("v1", "v1")

	t.Log("a canary that has died unwatched stops another machine, and is all that goes back")
	run(130, commit("v4", "v4")+interruptedInThePause)
	w1(0, "touch /run/v4")
	run(1, elsewhere+"deploy-ssh apply --pause 5m", "failed: w1; not started: w2")
	run(1, "rm w1 w2; deploy-ssh apply")
	run(0, "deploy-ssh rollback --goal dry-activate", "w1: would roll back", "w2: will stay")
	run(0, elsewhere+"deploy-ssh rollback")
	have("v1", "v1")
	run(0, "deploy-ssh generations w1", "v4 .*failed")
}
