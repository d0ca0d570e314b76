package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The target, the conditions and the file in /etc are those of nix/secrets.nix. The map names no service.
const awaitedSecretFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      waits = "[Unit]\nConditionPathExists=/run/deploy-ssh-secrets/password\n[Service]\nExecStart=/bin/sleep infinity";
      units = {
        "deploy-ssh-secrets.target".text = "[Unit]\nWants=shop.service worker@.service api.service";
        "shop.service" = wanted waits;
        "worker@.service".text = waits;
        "workers.target" = wanted "[Unit]\nWants=worker@a.service";
        "api.service".text = waits;
        "api.socket" = wanted "[Socket]\nListenStream=127.0.0.1:8000\nTriggerLimitBurst=3";
      };
      etc.deploy-ssh-secrets = "password\n";
      shop = mkToplevel { name = "shop"; inherit units etc; };
      spoiler."spoil.service" = wanted "[Service]\nType=oneshot\nExecStart=/bin/rm /run/deploy-ssh-secrets/password";
    in rec {
      spoils = [ { name = "w1"; toplevel = mkToplevel { name = "spoils"; units = units // spoiler; }; secrets.password.file = "/root/password"; } ];
      first = mkToplevel { name = "first"; };
      declared = [ { name = "w1"; toplevel = shop; secrets.password.file = "/root/password"; } ];
      forgetful = [ { name = "w1"; toplevel = shop; } ];
      template = [ { name = "w1"; toplevel = shop; secrets.password = { file = "/root/password"; restartUnits = [ "worker@.service" ]; }; } ];
      plain = [ { name = "w1"; toplevel = first; } ];
    };
}
`

func TestServiceThatWaitsForItsSecret(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, awaitedSecretFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	const lacks = "the host lacks these secrets: password"
	call := func(args string, code int, words ...string) {
		t.Helper()
		has(t, w.call(t, args+" --json", code, "").Stdout, words...)
	}
	has(t, w.call(t, "check .#template", 2, "").Stderr, "worker@NAME.service")
	for _, how := range []string{"plan", "apply", "apply --goal boot", "apply --build-on-target"} {
		call(how+" .#forgetful", 1, `"verdict":"refused"`, "secrets that the node map doesn't declare: password")
	}
	w.sh(t, r.Deployer, "echo swordfish >/root/password")
	call("apply .#declared --settle-time 0s --no-secrets", 0, lacks)
	call("status .#forgetful", 7, lacks)
	call("secrets .#forgetful", 4, lacks)

	// A client comes while the services wait, and systemd gives up on the socket.
	w.sh(t, w1, "bash -c 'echo >/dev/tcp/127.0.0.1/8000'; await 'systemctl is-failed api.socket'; ! systemctl is-active shop worker@a")
	call("apply .#declared --settle-time 0s", 0)
	want(t, "units", w.sh(t, w1, "systemctl is-active shop worker@a api.socket | xargs"), "active active active")

	call("secrets .#forgetful", 1, "doesn't declare: password")
	w.sh(t, w1, "test -e /run/deploy-ssh-secrets/password")

	// A rollback leads to a system whose secret is gone.
	call("apply .#plain --settle-time 0s", 0)
	w.sh(t, w1, "rm /run/deploy-ssh-secrets/password") // it belongs to another map
	call("rollback .#plain", 1, `"verdict":"refused"`, "doesn't declare: password (for api.service, shop.service", "--no-secrets")
	call("rollback .#plain --reboot", 1, "doesn't declare: password")
	call("rollback .#plain --settle-time 0s --no-secrets", 0, lacks)
	w.sh(t, w1, "systemctl start api; systemctl stop api.socket")
	call("secrets .#declared --settle-time 0s", 0)
	want(t, "units", w.sh(t, w1, "systemctl is-active shop api.socket | xargs"), "active active")

	// An activation removes a secret that was in place.
	call("apply .#spoils --settle-time 0s", 4, "these secrets were changed or removed during the deploy: password")
}
