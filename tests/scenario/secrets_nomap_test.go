package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const secretsWithoutMapFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      needing = name: mkToplevel { inherit name; etc.deploy-ssh-secrets = "db\n"; };
    in rec {
      first = mkToplevel { name = "first"; };
      nodes.web = { toplevel = needing "built"; secrets.db.file = "/root/db"; };
      staging.web = nodes.web // { secrets = nodes.web.secrets // { extra.file = "/root/extra"; }; };
      nixosConfigurations.web.config.system.build.toplevel = needing "bare";
    };
}
`

func TestRunWithoutAMapKeepsSecrets(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, secretsWithoutMapFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	const byPath = `cd / && DEPLOY_SSH_NODES='{"nodes":{"web":{"host":"web"}}}' deploy-ssh apply --settle-time 0s --store-path web=$OLDPWD/result-web`

	run(0, "umask 077 && echo swordfish >/root/db && deploy-ssh build --keep-result")
	run(1, byPath, "refused", "lacks")
	run(0, "deploy-ssh secrets --settle-time 0s")
	run(0, byPath)
	run(0, "deploy-ssh apply .#nixosConfigurations --on web --settle-time 0s")
	web(0, "cat /run/deploy-ssh-secrets/db", "swordfish")

	t.Log("a secret stays until the last of its maps drops it")
	run(0, "umask 077 && echo marlin >/root/extra && deploy-ssh secrets .#staging --settle-time 0s && deploy-ssh secrets")
	run(0, `sed -i 's|secrets.db.file|secrets.extra.file = "/root/extra"; &|' flake.nix && deploy-ssh secrets`, "unchanged")
	run(0, `sed -i 's|nodes.web.secrets // {[^}]*}|{ inherit (nodes.web.secrets) db; }|' flake.nix && deploy-ssh secrets .#staging`, "another map has declared them too: extra")
	web(0, "cat /run/deploy-ssh-secrets/extra", "marlin")
	run(0, `sed -i 's|secrets.extra.file = "/root/extra"; ||' flake.nix && deploy-ssh secrets --settle-time 0s`, "removed secrets: extra")
	web(0, "test ! -e /run/deploy-ssh-secrets/extra")
}
