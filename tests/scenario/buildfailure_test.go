package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const buildFailureFlake = `{
  outputs = _:
    let
      first = (import ./toplevels { }).mkToplevel { name = "web"; };
      run = name: script: derivation { inherit name; inherit (first) system; builder = "/bin/sh"; args = [ "-c" script ]; PATH = "/bin:/usr/bin"; };
      shop = run "shop-2.0" "echo missing-header-$((6*7)); seq 60; exit 2";
      browser = run "browser-141" "sleep 3600";
    in {
      inherit first;
      nodes.web.toplevel = run "nixos-system-web-2" "echo ${shop} ${browser} >$out";
    };
}`

// A package fails on another machine, while a second one builds for an hour. Its cause is above the lines that Nix quotes.
func TestFailedBuildElsewhere(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, buildFailureFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	rigworld.Script(t, r.Host("web"), "/")(0, "echo 'max-jobs = 2' >>/etc/nix/nix.conf")
	const cause, runOffered = "missing-header-42", `eval "$(grep 'nix-store -l' /tmp/report | tail -n 1)"`
	const showLog = "cat ~/.local/state/deploy-ssh/*.logs/web.log; rm -r ~/.local/state/deploy-ssh/*.logs"
	const interrupt = ` >/tmp/said 2>&1 & run=$!
		await 'grep "keep-going false" /tmp/said'; kill -TERM $run; wait $run || true; cat /tmp/said; rm /tmp/said`

	deployer(0, "ssh -o StrictHostKeyChecking=accept-new web true")
	for command, offered := range map[string]string{
		"deploy-ssh apply --build-on-target":     "deploy-ssh exec web -- nix-store -l",
		"deploy-ssh build --build-host root@web": "ssh root@web nix-store -l",
	} {
		deployer(0, command+interrupt, `web \| > 60`, "web can no longer succeed", offered)
		deployer(0, "deploy-ssh report | tee /tmp/report", "build-failed", "shop-2.0.drv")
		deployer(0, runOffered, cause)
		deployer(0, showLog, cause)
		deployer(verdict.ExitFailed, command+" --option keep-going false", "build-failed", "> 60")
		deployer(0, showLog, cause)
	}
}
