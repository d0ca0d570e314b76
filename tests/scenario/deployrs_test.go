package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const deployRSFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      name = builtins.readFile ./version;
      system = toplevels.mkToplevel { inherit name; faults = if name == "broken" then { activate = "fails"; } else { }; };
      env = args: { inherit (args) name; override = f: env (args // f args); } // args.passthru or { };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      deploy.nodes.web = {
        hostname = "web";
        sshUser = "root";
        sshOpts = [ "-p" "2201" ];
        activationTimeout = 300;
        deploy-ssh.deploy.settleTime = "0s";
        profiles.system.path = env { name = "activatable-system"; paths = [ system { text = "$PROFILE/bin/switch-to-configuration switch"; } ]; };
      };
    };
}
`

// deploy-rs leaves a profile that leads to a wrapper around the system.
func TestAfterDeployRS(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, first := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 2201)}}, deployRSFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/root")
	const profile = "/nix/var/nix/profiles/system"
	web(0, "mkdir activatable; ln -s "+first+"/* activatable; : >activatable/deploy-rs-activate; nix-env -p "+profile+" --set $(nix-store --add activatable)")

	run(0, "printf first >version; deploy-ssh plan; deploy-ssh status; deploy-ssh apply", "web +unchanged")
	run(0, "printf second >version; deploy-ssh plan", `deploy-rs\s+can't\s+roll\s+back`)
	run(0, "deploy-ssh apply", "2 → 3")
	run(0, "deploy-ssh rollback", "3 → 2")
	web(0, "readlink -f /run/current-system "+profile, first+`\n.*-activatable\n`)
	run(1, "printf broken >version; deploy-ssh apply", "web +rolled back") // autoRollback is on by default
	run(0, "printf first >version; deploy-ssh status")
}
