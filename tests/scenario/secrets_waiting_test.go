package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The target is that of nix/secrets.nix. The map doesn't name the service.
const awaitedSecretFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      units."deploy-ssh-secrets.target".text = "[Unit]\nWants=shop.service";
      units."shop.service" = {
        wantedBy = [ "multi-user.target" ];
        text = "[Unit]\nConditionPathExists=/run/deploy-ssh-secrets/password\n[Service]\nExecStart=/bin/sleep infinity";
      };
      spoiler."spoil.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/rm /run/deploy-ssh-secrets/password"; };
    in {
      spoils = [ { name = "w1"; toplevel = mkToplevel { name = "spoils"; units = units // spoiler; }; secrets.password.file = "/root/password"; } ];
      first = mkToplevel { name = "first"; };
      nodes = [ { name = "w1"; toplevel = mkToplevel { name = "shop"; inherit units; }; secrets.password.file = "/root/password"; } ];
    };
}
`

func TestServiceThatWaitsForItsSecret(t *testing.T) {
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, awaitedSecretFlake)
	w := &stepsWorld{planner{r: r}}
	w.sh(t, r.Deployer, "echo swordfish >/root/password")
	w.call(t, "apply .#nodes --settle 0s --json --no-secrets", 0, "")
	w.sh(t, r.Host("w1"), "! systemctl is-active shop")
	w.call(t, "apply .#nodes --settle 0s --json", 0, "")
	w.sh(t, r.Host("w1"), "systemctl is-active shop")

	// An activation removes a secret that was in place.
	has(t, w.call(t, "apply .#spoils --settle 0s --json", 4, "").Stdout, "these secrets were changed or removed during the deploy: password")
}
