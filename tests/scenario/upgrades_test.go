package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The shop migrates its file when it starts, and refuses a file that a newer major version has written.
const upgradesFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      shop = version: builtins.toFile "shop-${version}" ''
        cd /var/lib/shop
        schema=${builtins.substring 0 1 version}
        [ ! -e schema ] || [ "$(cat schema)" -le $schema ] || exit 1
        echo $schema >schema
        while [ -e hold ]; do sleep 0.1; done
        [ "$SETTING" = good ]
      '';
      # A nightly job on the shop's data. With a delay of 0, its ExecStartPre runs at once and stops it.
      job = version: delay: {
        "export.timer" = { wantedBy = [ "multi-user.target" ]; text = "[Timer]\nOnActiveSec=${delay}\nAccuracySec=1ms\n"; };
        "export.service".text = "[Service]\nType=oneshot\nLogLevelMax=alert\nReadWritePaths=/var/lib/shop\nExecStartPre=/bin/false\nExecStart=/bin/sh ${builtins.toFile "export-${version}" "ls"}\n";
      };
      node = nodeWith { };
      nodeWith = more: version: setting: [ {
        name = "web";
        deploy = { autoRollback = "unless-upgraded"; settleTime = "0s"; };
        before = [ { name = "backup"; onUpgrade = [ "shop" ]; run = "cat /var/lib/shop/schema >>/var/lib/backups"; } ];
        toplevel = mkToplevel {
          name = "web";
          etc.${if setting == "no-disk" then "fstab" else null} = "/dev/disk/by-label/backup /srv/backup ext4 defaults 0 2\n";
          units = more // { "shop.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nStateDirectory=shop\nEnvironment=SETTING=${setting}\nExecStart=/bin/sh ${shop version}\n";
          }; };
        };
      } ];
    in {
      first = mkToplevel { name = "first"; };
      good = node "1.0" "good";
      typo = node "1.0" "typo";
      nightly = nodeWith (job "1.0" "12h") "1.0" "typo";
      oldJob = nodeWith (job "1.0" "12h") "4.0" "good";
      newJob = nodeWith (job "2.0" "12h") "4.0" "good";
      atOnce = nodeWith (job "1.0" "0") "1.0" "typo";
      routine = node "1.1" "good";
      upgrade = node "2.0" "typo";
      attempt = node "2.0" "wrong";
      unbootable = node "5.0" "no-disk";
      fixed = node "2.0" "good";
      cancelled = node "3.0" "good";
      killed = node "4.0" "good";
    };
}
`

func TestTyposRollBackAndUpgradesStay(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, upgradesFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/var/lib")
	const kept = `not rolled back, because an upgrade may have migrated data: shop 1.0 → 2.0`

	t.Log("a new service and a typo roll back")
	run(1, "deploy-ssh apply .#typo", "web +rolled back")
	run(4, "deploy-ssh apply .#typo --auto-rollback=false")
	run(0, "deploy-ssh plan .#good | tee /root/planned; ! grep -E 'new service|upgrades|rollback +none' /root/planned", "rollback +")
	run(0, "deploy-ssh apply .#good")
	run(1, "deploy-ssh apply .#typo", "web +rolled back")
	web(0, "systemctl is-active shop && grep -x 1 shop/schema")

	t.Log("a program that has not run has migrated nothing")
	run(0, "deploy-ssh plan .#nightly", "upgrades +export 1.0", "rollback +none if a unit fails")
	run(1, "deploy-ssh apply .#nightly", "web +rolled back")
	if tooltest.IsWeekly(t) {
		run(4, "deploy-ssh apply .#atOnce --json", "an upgrade may have migrated data: export 1.0")
		run(0, "deploy-ssh apply .#good")
	}

	t.Log("an upgrade stays, also with an old system that only the host has")
	running := strings.TrimSpace(web(0, "readlink /run/current-system"))
	run(0, "cp -a "+running+" /root/running && nix-store --delete /nix/store/*-nixos-system-web-*")
	// As in a NixOS test with a shared store, the deployer sees the system's files, but its Nix hasn't registered them.
	run(0, "mv /root/running "+running)
	run(0, "deploy-ssh plan .#routine", "upgrades +shop 1.0 → 1.1", "rollback +none")
	run(0, "rm -r "+running)
	run(0, "deploy-ssh plan .#upgrade --out /root/plan", "! web: shop 1.0 → 2.0 .*back up", "rollback +none", "backup: will run")
	run(4, "deploy-ssh apply --plan /root/plan --json", kept, "deploy-ssh rollback", "a rollback would downgrade shop 2.0 → 1.0", "backup steps that ran")
	web(0, "test /run/current-system -ef /nix/var/nix/profiles/system")
	run(1, "deploy-ssh boot .#good web", "refused", "--accept-danger downgrade:shop-2.0")
	run(4, "deploy-ssh apply .#attempt --json", kept)

	t.Log("once the upgrade works, typos roll back again")
	run(0, "deploy-ssh apply .#fixed")
	run(1, "deploy-ssh apply .#attempt", "web +rolled back")
	web(0, "systemctl is-active shop && grep -x 2 shop/schema")
	web(0, `test "$(cat backups)" = 1`)

	t.Log("a job that is cancelled during a major upgrade leaves it in place, with its boot entry")
	web(0, "touch shop/hold")
	run(0, "setsid sh -c 'echo $$ >/root/pid; exec deploy-ssh apply .#cancelled --json' </dev/null >/root/cancelled 2>&1 &")
	web(0, "timeout 120 sh -c 'until grep -qx 3 shop/schema; do sleep 0.1; done'")
	run(0, "kill $(cat /root/pid); timeout 60 tail --pid $(cat /root/pid) -s 0.1 -f /dev/null; cat /root/cancelled", "the host keeps the upgrade of shop 2.0 → 3.0")
	const isKept = `rm shop/hold; timeout 90 sh -c 'while systemctl is-active "deploy-ssh-*"; do sleep 0.2; done'; cat /run/deploy-ssh/*/keep.log
		systemctl is-active shop && test /run/current-system -ef /nix/var/nix/profiles/system && cat shop/schema | grep -x `
	web(0, isKept+"3")
	run(0, "deploy-ssh apply .#cancelled")

	t.Log("so does one that is killed")
	web(0, "touch shop/hold")
	run(0, "setsid sh -c 'echo $$ >/root/pid; exec deploy-ssh apply .#killed' </dev/null >/root/killed 2>&1 &")
	web(0, "timeout 120 sh -c 'until grep -qx 4 shop/schema; do sleep 0.1; done'")
	run(0, "kill -KILL $(cat /root/pid)")
	web(0, "sleep 3; "+isKept+"4")
	run(0, "deploy-ssh apply .#killed")

	t.Log("a pull request shows a downgrade and a move before any host refuses them")
	run(0, `cp -r . /root/pull && cd /root/pull && git init -q && git add . && git -c user.name=Ann -c user.email=ann@example.org commit -qm base &&
		sed -i 's/fixed = node "2.0"/fixed = node "1.0"/; s/StateDirectory=shop/StateDirectory=store/' flake.nix && deploy-ssh diff .#fixed --from HEAD --markdown`,
		`(?s)deploy-ssh.lib.moveData.*acceptDangers = \[ "state-directory:/var/lib/shop" \]`, `"downgrade:shop-2.0"`)
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("a newer version that has never started refuses no rollback")
	run(0, "deploy-ssh apply .#oldJob && deploy-ssh apply .#newJob && deploy-ssh rollback .#fixed web && deploy-ssh apply .#newJob")
	web(0, "! systemctl start export && systemctl reset-failed")
	run(1, "deploy-ssh rollback .#fixed web", "--accept-danger downgrade:export-2.0")
	run(0, "deploy-ssh apply .#killed")

	t.Log("an upgrade that won't boot gets no boot entry")
	run(4, "deploy-ssh apply .#unbootable --refuse-dangers=false --json", "the boot entry stays old, because the new system may not boot")
	run(7, "deploy-ssh status .#unbootable --json", "a reboot would downgrade shop 5.0 → 4.0")

	t.Log("a rollback by hand says what it downgrades, and the old version refuses the data")
	run(4, "deploy-ssh rollback .#fixed --to 2 --accept-danger downgrade:shop-5.0", "this downgrades shop 5.0 → 1.0")
}
