package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The files w1 and w2 name each node's system. Its service restarts with every new one, and dies when /run has a file of that name.
const runsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: let label = builtins.readFile (./. + "/${name}"); in {
        deploy.settleTime = "0s";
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

func TestHostsRememberARun(t *testing.T) {
	tooltest.Weekly(t)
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

	t.Log("a bare --run names a newer run, also on a host that ours found up to date")
	run(0, commit("ours", "v1")+"deploy-ssh apply")
	run(0, commit("ours", "theirs")+elsewhere+"deploy-ssh apply --pause 1h")
	run(2, "deploy-ssh rollback --run >/root/out 2>&1")
	run(0, `cat /root/out; eval "$(grep -om1 'deploy-ssh rollback --run=.*' /root/out)"`, `is\s+not\s+the\s+last\s+deploy`)
	have("ours", "v1")

	t.Log("a bare rollback goes on to the change before")
	run(0, elsewhere+"deploy-ssh rollback", "undoing the deploy by root at .*, on w1\n.*not rolling back w2; .*: deploy-ssh rollback w2\n")
	have("v1", "v1")

	t.Log("a host that the run left alone can't fail a bare --run, and has no result")
	run(0, commit("v2", "v1")+"deploy-ssh apply")
	for _, broken := range []string{`"user": "nobody"`, `"key": "/missing"`} {
		run(0, `DEPLOY_SSH_NODES='{"nodes": {"w2": {`+broken+`}}}' deploy-ssh rollback --run --json >/root/out && ! grep '"w2"' /root/out`,
			"could not look for a newer run on w2")
	}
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
	const w2IsDown = `export DEPLOY_SSH_NODES='{"nodes": {"w2": {"options": ["Port=1"]}}}'; `
	const declines = `: >/root/out; (timeout 60 sh -c 'until grep -q anyway /root/out; do sleep 0.2; done'; echo n) |
		script -qefc 'deploy-ssh rollback' /root/out`
	run(1, elsewhere+w2IsDown+declines, "can't read w2", "cancelled")
	have("v4", "v1")
	run(0, "deploy-ssh rollback", "not rolling back w2", "w1: rolling back root@w1", "w2: leaving root@w2 as it is")
	have("v1", "v1")
	run(0, "deploy-ssh generations w1", "v4 .*failed")
}
