package scenario_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// watchFlake has services that behave well until their deploy has released the host's lock.
const watchFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = name: restart: script: toplevels.mkToplevel {
        inherit name;
        units."app.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            StartLimitIntervalSec=0
            [Service]
            Restart=${restart}
            ExecStart=/bin/sh -c 'until grep -q " 0 0 " /nix/var/deploy-ssh-hold; do sleep 0.5; done; ${script}'
          '';
        };
      };
      node = name: toplevel: { inherit name toplevel; host = name; };
      canary = toplevel: [ (node "w1" toplevel) (node "w2" (toplevels.mkToplevel { name = "second"; })) ];
    in {
      first = toplevels.mkToplevel { name = "first"; };
      dies = canary (system "dies" "no" "sleep 4; echo fatal: out of widgets; exit 1");
      loops = { rollout.watch = "3m"; nodes = canary (system "loops" "always" "sleep 8; exit 1"); };
      stumbles = canary (system "stumbles" "always" "[ ! -e /run/stumbled ] || exec sleep 1d; sleep 4; touch /run/stumbled; pkill -x sshd-session; exit 1");
      lost = canary (system "lost" "no" "sleep 4; rm /root/.ssh/authorized_keys; pkill -x sshd-session; sleep 1d");
    };
}
`

func TestWatchOfARollout(t *testing.T) {
	tooltest.Weekly(t) // CI runs it with the race detector
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22)}}, watchFlake)
	run := func(args string, code int, patterns ...string) string {
		t.Helper()
		result, err := r.Deployer.Run(t.Context(), rig.Cmd{Args: strings.Fields("deploy-ssh " + args), Dir: rigworld.Flake})
		if err != nil {
			t.Fatal(err)
		}
		out := result.Stderr + result.Stdout
		t.Logf("deploy-ssh %s\n%s", args, out)
		if result.Code != code {
			t.Fatalf("got the exit code %d, want %d", result.Code, code)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out) {
				t.Fatalf("the output lacks %s", pattern)
			}
		}
		return out
	}
	apply := func(nodes, flags string) string {
		return fmt.Sprintf("apply .#%s --settle-time 0s --canary 1 %s", nodes, flags)
	}
	const stopped, rollback = "failed: w1; not started: w2", `rollback \S+ w1 --to \d+`

	run(apply("dies", "--pause 3m"), 1, "watching w1 for 3m0s before w2", "out of widgets", `first seen \w+ after the deploy`, rollback, stopped)
	run("report", 0, "w1 +degraded", stopped)
	run("report --markdown", 0, "degraded", stopped)
	run("report --json", 0, `"node":"w1","verdict":"switched"`, `"lateFailure":.*"units":\["app.service"\]`, `"failed":\["w1","w2"\]`)
	run("history", 0, "degraded")
	out := run(apply("dies", "--retry-failed"), 1, `retrying w1 \(degraded\)`, "still failing since an earlier deploy", rollback, stopped)
	run(apply("dies", "--report /root/empty"), 1, "still failing since an earlier deploy", rollback, stopped)
	run(strings.ReplaceAll(regexp.MustCompile(rollback).FindString(out), "'", "")+" --settle-time 0s", 0)

	run(apply("stumbles", "--pause 12s"), 0, "failing since the deploy: app.service", "healthy again", "2 nodes succeeded")
	run(apply("loops", "--on w1"), 4, "w1 +degraded", "app.service", "first seen")
	run("rollback .#loops --run --settle-time 0s", 0, "w1 +rolled back")
	run(apply("lost", "--pause 3m --reconnect-timeout 5s"), 1, "could not be read for 5s", "unknown: w1; not started: w2")
}
