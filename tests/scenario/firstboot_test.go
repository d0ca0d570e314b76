package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const firstBootFlake = `{
  outputs = { self }: with import ./toplevels { }; {
    first = mkToplevel { name = "first"; };
    nodes.web = { toplevel = mkToplevel { name = "web"; }; deploy.settleTime = "0"; };
  };
}`

// A stand-in for amazon-init switches the host back to its image while deploy-ssh is already logged in.
func TestMachineThatStillConfiguresItself(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, image := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, firstBootFlake)
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/root")
	host(0, `mkfifo go; systemd-run --no-block --unit amazon-init --service-type oneshot /bin/sh -ec \
		'read line </root/go; nix-env -p /nix/var/nix/profiles/system --set `+image+`; `+image+`/bin/switch-to-configuration switch; touch /root/done'`)

	t.Log("when the time is over, the deploy goes on")
	run(0, "deploy-ssh apply --wait-for-host 1s", `web +switched`, `warning: gave up waiting for amazon-init.service`)

	t.Log("the host is up to date at the login, but not after the job")
	run(0, inBackground("--json --wait-for-host 1h")+` await 'grep -q "waiting up to .* for amazon-init" /root/run.log'`)
	host(0, "echo >go")
	run(0, afterBackground, hasVerdict("switched"), `waited \S+ for amazon-init.service`)
	host(0, "[ -e done ]; readlink /run/current-system", "nixos-system-web")
}
