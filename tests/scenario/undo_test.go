package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The file "version" names the systems and w1's profile. With "bad" a unit fails on w2, with "worse" on w1, and with "badapp"
// the profile fails.
const undoFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      version = builtins.readFile ./version;
      node = name: failsIn: {
        deploy.settleTime = "0s";
        toplevel = mkToplevel ({ inherit name; label = version; } // (if version == failsIn then { faults.unit = "fails"; } else { }));
      };
      app = derivation { name = "app-${version}"; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "echo ${version} >$out" ]; };
    in {
      first = mkToplevel { name = "first"; };
      nodes = {
        rollout = { canary = 1; pause = "1h"; };
        w1 = node "w1" "worse" // { profiles.app = { package = app; activate = "! grep badapp ${app}"; }; };
        w2 = node "w2" "bad" // { secrets.token.file = "/root/token"; };
      };
    };
}`

func TestUndoARollout(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22)}}, undoFlake)
	run := rigworld.Script(t, r.Deployer, rigworld.Flake)
	w1, w2 := rigworld.Script(t, r.Host("w1"), "/"), rigworld.Script(t, r.Host("w2"), "/")
	apply := func(version string) string {
		return "printf " + version + " | tee version >/root/token; deploy-ssh apply --pause 1s"
	}
	have := func(first, app, second string) {
		t.Helper()
		const versions = "cat /run/current-system/nixos-version /nix/var/nix/profiles/system/nixos-version"
		w1(0, versions+" /nix/var/nix/profiles/per-user/root/app", `^(`+first+`\s*){2}`+app+`\s*$`)
		w2(0, versions, `^(`+second+`\s*){2}$`)
	}
	run(0, apply("v1")+"; "+apply("v2"))

	t.Log("a locked secret stops the deploy at its start, and the rollback after it leaves the good one")
	run(1, `printf '\0GITCRYPT\0x' >/root/token; deploy-ssh apply || deploy-ssh rollback`, "w1 +refused", "w2 +refused", `changed\s+no\s+host`)
	run(1, "deploy-ssh rollback --retry-failed", "w1 +refused")
	run(2, "deploy-ssh secrets 2>&1", "git-crypt unlock")
	w2(0, "cat /run/deploy-ssh-secrets/token", "^v2$")
	have("v2", "v2", "v2")

	t.Log("the summary of a failed rollout has the command that undoes it")
	run(0, apply("bad")+" 2>&1 | tee /root/out", `To undo this deploy on every host that it changed \(w1, w2\)`)
	run(0, "deploy-ssh rollback --run --goal dry-activate", `the target is generation 3 \(\S+-w2-v2\)`)
	run(0, `eval "$(grep -e --run= /root/out)"`, `w1: will roll back to generation 3 .*, generation 2 of the profile app\nw2: will roll back`)
	w2(0, "cat /run/deploy-ssh-secrets/token", "^v2$")
	run(0, "deploy-ssh rollback --run", "w1 +unchanged", "w2 +unchanged")
	have("v2", "v2", "v2")
	run(0, "deploy-ssh plan w1", `system\s+that\s+was\s+rolled\s+back`, `profile\s+app\s+that\s+was\s+rolled\s+back`)

	t.Log("a canary that has rolled back by itself stays once, and the host behind it stays in a retry too")
	run(1, apply("worse")+" --auto-rollback")
	run(1, `DEPLOY_SSH_NODES='{"nodes": {"w2": {"options": ["Port=1"]}}}' deploy-ssh rollback`, "another rollback goes further", "can't read w2")
	run(0, "deploy-ssh rollback --retry-failed", "not rolling back w2")
	have("v2", "v2", "v2")

	t.Log("a profile stays once, too")
	run(1, apply("badapp")+" w1.app")
	run(0, "deploy-ssh rollback w1.app", "another rollback goes further")
	run(0, "deploy-ssh rollback w1.app")
	have("v2", "v1", "v2")

	t.Log("the report of another machine, after one host has moved on")
	run(0, apply("v3")+" --report /root/ci; cp /root/ci/*.jsonl /root/ci.jsonl; chown nobody /root/ci.jsonl; "+apply("v4")+" w1.system")
	run(0, "deploy-ssh diff w1 --to 5", "3 → 5")
	run(1, "deploy-ssh rollback --run=/root/ci.jsonl", "w1 +refused", "since that run", "rollback w1 --to 5", "can't\\s+bring\\s+them\\s+back:\\s+token")
	run(2, "deploy-ssh rollback --retry-failed", "repeat it with --run")
	have("v4", "v3", "v2")
	run(0, "deploy-ssh secrets w2; deploy-ssh history", `secrets: 1 of 1`, `rollback --run=ci:`)

	t.Log("without the flake")
	for _, verb := range []string{"status", "generations", "logs ssh", "rollback --settle-time 0"} {
		run(0, "cd /; deploy-ssh "+verb+" --target-host root@w2", "no steps or host key pins")
	}
	run(2, "cd /; deploy-ssh rollback w1.app --target-host root@w1", "leave out the selection")
	have("v4", "v3", "v1")
}
