package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const planBuildFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      system = label: ports: toplevels.mkToplevel { name = "web"; inherit label; units."firewall.service" = (` + standInFirewall + `) ports; };
      run = name: script: derivation { inherit name; inherit (system "v1" [ ]) system; builder = "/bin/sh"; args = [ "-c" script ]; PATH = "/bin"; };
      only = node: { web = node // { deploy = { buildOnTarget = true; refuseDangers = true; }; }; };
    in {
      first = system "v1" [ 22 ];
      closed = only { toplevel = system "v2" [ 80 ]; };
      broken = only { toplevel = run "browser-141" "echo no compiler; exit 1"; };
      twins = [
        { name = "web"; toplevel = system "v1" [ 22 ]; }
        { name = "twin"; host = "web"; toplevel = system "v2" [ 22 ]; deploy.buildOnTarget = true; }
      ];
      good = only { toplevel = system "v3" [ 22 80 ]; };
      # The shell must outlive ln, which closes its output before it exits: Nix kills a builder at that moment.
      app = only { profiles.app = run "app-1" "mkdir $out; ln -s /bin/true $out/activate; exit"; };
    };
}`

func TestPlanOfAHostThatBuilds(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, planBuildFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	const closes, unchecked = `DANGER  web: the firewall would no longer accept port 22`, "neither changes nor dangers were checked"

	deployer(0, "deploy-ssh plan .#closed", unchecked, `deploy-ssh plan \S+closed'? web --build`)
	deployer(verdict.ExitFailed, "deploy-ssh plan .#twins --build", `twin +wrong-host`)
	deployer(0, `deploy-ssh exec .#closed -- sh -c '! ls /nix/store | grep web-v2'`)
	deployer(verdict.ExitFailed, "deploy-ssh plan .#closed --build", closes)
	deployer(0, "deploy-ssh plan .#closed --refuse-dangers=false", closes, "v1 → v2", "firewall-start")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#broken --build 2>&1", "compiling 1 package: browser-141", "build-failed", "no compiler")
	deployer(0, "deploy-ssh plan .#app", "a profile is not built yet")
	deployer(0, "deploy-ssh plan .#app --build >/tmp/plan; cat /tmp/plan; ! grep 'not built' /tmp/plan", "built on the host", "1 host to update")

	const answers = `await 'grep -F "[y/N/b]" /tmp/screen' >/dev/null 2>&1; echo b; await 'grep -F "[y/N]" /tmp/screen' >/dev/null 2>&1; echo y`
	deployer(0, "{ "+answers+"; } | TERM=dumb script -qefc 'deploy-ssh apply .#good --ask --settle-time 0' /tmp/screen",
		`(?s)`+unchecked+`.*\[y/N/b\].*built on the host.*v1 → v3.*\[y/N\].*the system is already on the host.*switched`)
}
