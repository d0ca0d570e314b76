package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const remoteEvalFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = name: toplevels.mkToplevel { inherit name; label = "${import ./version.nix}-${self.dirtyShortRev}"; };
      never = derivation { name = "never"; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "exec /usr/bin/sleep 600" ]; };
      generated = derivation { name = "generated"; system = "aarch64-linux"; builder = "/bin/sh"; args = [ "-c" "echo 64 >$out" ]; };
      arm = import ./toplevels { system = "aarch64-linux"; };
      fleet = nodes: { defaults.deploy = { buildOnTarget = true; remoteEval = true; }; inherit nodes; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = fleet { web1.toplevel = system "web1"; db.toplevel = system "db"; };
      typo = fleet { web = { host = "db"; toplevel = system "web"; }; };
      swapped = fleet { db = { host = "web1"; toplevel = system "db"; }; web1.toplevel = system "web1"; };
      broken = fleet { web1.toplevel = system "web1"; db.toplevel = import ./broken.nix; gone = { host = "db"; ssh.port = 1; toplevel = system "gone"; }; };
      foreign = fleet { db.toplevel = arm.mkToplevel { name = "arm${toString (import generated)}"; }; };
      late = fleet { web1.toplevel = never; };
      slow = fleet { web1.toplevel = import never; };
    };
}`

func TestRemoteEval(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("db", 22)}}, remoteEvalFlake)
	sh := rigworld.Script(t, r.Deployer, rigworld.Flake)
	web1, db := rigworld.Script(t, r.Host("web1"), "/"), rigworld.Script(t, r.Host("db"), "/")
	const noFlake = "! ls /nix/store/*-source/flake.nix"
	sh(0, `echo '"1"' >version.nix; echo '{ }.missing' >broken.nix
git init -q; git add .; git -c user.name=a -c user.email=a@b commit -qm one; echo '"2"' >version.nix`)

	sh(2, "deploy-ssh apply --impure", "with --impure", "--remote-eval=false")
	sh(1, "deploy-ssh status .#typo", "flake was not sent")
	sh(1, "deploy-ssh apply .#typo", "refused", "expect.hostName")
	db(0, noFlake)

	sh(5, "deploy-ssh status web1", "outdated")
	sh(0, "deploy-ssh plan web1 --out /root/plan", "web1")
	sh(0, "deploy-ssh apply --plan /root/plan --settle-time 0s", "switched")
	web1(0, "ls /nix/store/*-web1-2-*.drv")
	sh(0, "! ls /nix/store/*-web1-2-*.drv")
	sh(0, "deploy-ssh status web1 --json", `"cache":"hit"`)
	sh(0, "deploy-ssh status web1 --remote-eval=false", "up to date")
	web1(0, "test ! -e /root/.cache/deploy-ssh")

	// A host that another node has been deployed to gets nothing new.
	sh(0, `echo '"3"' >version.nix`)
	sh(1, "deploy-ssh apply .#swapped db", "wrong-host", "host of node web1")
	sh(1, "deploy-ssh status db --build-host $(getent hosts web1 | cut -d ' ' -f 1)", "flake was not sent", "name web1 as the build host")
	web1(1, `grep -x '"3"' /nix/store/*-source/version.nix`)

	sh(1, "deploy-ssh apply .#broken --settle-time 0s", `web1 +switched`, `db +eval-failed`, `gone +unreachable`, "attribute 'missing' missing", ` broken\.nix:1`)
	sh(1, "deploy-ssh plan .#broken gone --out /root/plan")
	sh(1, "deploy-ssh apply --plan /root/plan", "stale")

	// A build host evaluates for others, which don't get the flake.
	sh(0, `echo '"4"' >version.nix`)
	sh(0, "deploy-ssh apply db --build-host web1 --settle-time 0s", "web1 has evaluated 1 of 1 system", "switched")
	db(1, `grep -x '"4"' /nix/store/*-source/version.nix`)
	sh(0, "deploy-ssh status db --build-host web1", "up to date")
	sh(0, "deploy-ssh status db --remote-eval=false", "up to date")
	if !tooltest.IsWeekly(t) {
		return
	}

	// Only the host can build what its system imports.
	if err := r.Host("db").PoseAsARM(t.Context()); err != nil {
		t.Fatal(err)
	}
	sh(1, "deploy-ssh apply .#foreign --remote-eval=false", "eval-failed", "import from derivation")
	sh(0, "deploy-ssh apply .#foreign --settle-time 0s", "arm64", "switched")

	const ended = "timeout 60 sh -c 'while pgrep -x nix || pgrep -x sleep -a | grep 600; do sleep 0.2; done'"
	sh(1, "deploy-ssh apply .#late --build-timeout 1s", "web1 +build-failed", "took longer")
	web1(0, ended)

	sh(0, "systemd-run -q --unit=slow --same-dir -E HOME=/root "+rigworld.Program+" apply .#slow")
	web1(0, "timeout 120 sh -c 'until pgrep -x sleep -a | grep -q 600; do sleep 0.2; done'")
	sh(0, "systemctl kill --kill-whom=main -s INT slow")
	web1(0, ended)
}
