package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const keepDataFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = { version ? "1.0", folder ? "/var/lib/shop", unit ? "", service ? "", fstab ? "", before ? [ ] }: [ {
        name = "web";
        deploy.settleTime = "0s";
        inherit before;
        toplevel = mkToplevel {
          name = "web";
          etc.fstab = "${fstab}\n";
          units."media.mount".text = "[Mount]\nWhat=tmpfs\nWhere=/media\nType=tmpfs\nOptions=nofail,sise=1G\n";
          units."shop.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "[Unit]\n${unit}\n[Service]\nEnvironment=DATA_DIR=${folder}\n${service}\nExecStart=/bin/sh ${builtins.toFile "shop-${version}" "exec sleep infinity"}\n";
          };
        };
      } ];
      blocked = { version = "2.0"; unit = "Requires=media.mount\nAfter=media.mount"; };
    in {
      first = mkToplevel { name = "first"; };
      good = node { };
      dataset = node { folder = "/tank/shop"; fstab = "tank/shop /tank zfs defaults 0 0"; };
      postgres = node { service = "Environment=DB_ENGINE=postgresql"; };
      blocked = node blocked;
      migrated = node (blocked // { before = [ { name = "migrate"; run = "true"; } ]; });
    };
}
`

func TestOnlyTheHostClearsADangerToData(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, keepDataFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	run(0, "deploy-ssh apply .#good")
	web(0, "mkdir -p /var/lib/shop /mnt/new; for i in $(seq 20); do head -c 100k /dev/urandom >/var/lib/shop/order$i; done")

	t.Log("a move to a new dataset is refused until the host sees a whole copy there")
	run(1, "deploy-ssh apply .#dataset --json", "isn't mounted yet", "mount tank/shop at /mnt/new")
	web(0, "mount -t tmpfs -o size=1m tank/shop /mnt/new && ! cp -a /var/lib/shop /mnt/new")
	run(1, "deploy-ssh apply .#dataset --json", "incomplete copy that lacks all or part of ..order")
	web(0, "mount -o remount,size=9m /mnt/new && cp -a /var/lib/shop /mnt/new")
	run(0, "deploy-ssh plan .#dataset")

	t.Log("a service may take up a server unless it leaves a SQLite file")
	run(0, "deploy-ssh plan .#postgres")
	web(0, `printf 'SQLite format 3\0' >/var/lib/shop/shop.db`)
	run(1, "deploy-ssh apply .#postgres --json", "would leave its SQLite database /var/lib/shop/shop.db", "--accept-danger database:shop-sqlite")

	t.Log("a major version that a failed mount has kept from starting refuses no rollback, also after a retry")
	run(0, "! deploy-ssh apply .#blocked && ! deploy-ssh apply .#blocked && deploy-ssh rollback .#good web")
	web(0, "systemctl is-active shop")

	t.Log("unless a step has run")
	run(1, "! deploy-ssh apply .#migrated && deploy-ssh rollback .#good web", "refused", "--accept-danger downgrade:shop-2.0")
}
