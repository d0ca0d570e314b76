package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Each system adds units to the one before.
const deadServicesFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      staysActive = "[Service]\nType=oneshot\nRemainAfterExit=yes\n";
      needsDB = "[Unit]\nRequires=db.service\nAfter=db.service\n[Service]\nExecStart=/bin/sleep infinity\n";
      base = {
        "db.service" = wanted "[Service]\nExecStart=/bin/sleep 1d\n";
        "idle.service" = wanted "[Service]\nExecStart=/bin/true\n";
        "game.service".text = needsDB;
        "dump.service".text = needsDB + "Type=oneshot\n";
        "dump.timer" = wanted "[Timer]\nOnActiveSec=1d\n";
      };
      cert = base // {
        "db.service" = wanted "[Service]\nExecStart=/bin/sleep 2d\n";
        "cert.service" = wanted "[Unit]\nWants=order.service\nAfter=order.service\n${staysActive}ExecStart=/bin/true\n";
        "order.service".text = "[Service]\nType=oneshot\nExecStart=/bin/rm /root/dns\n";
      };
      route = verb: "/bin/sh -ec 'for f in -4 -6; do ip $f rule ${verb} not fwmark 1 blackhole; done'";
      vpn = cert // {
        "vpn.service" = wanted "${staysActive}ExecStartPre=/bin/cat /root/key\nExecStart=${route "add"}\nExecStop=${route "del"}\n";
        "site.service" = wanted "[Service]\nRestart=always\nRestartSec=5\nExecStartPre=/bin/sh /root/check\nExecStart=/bin/sleep infinity\n";
      };
      node = name: units: [ { name = "web1"; toplevel = mkToplevel { inherit name units; }; } ];
    in
    { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node { inherit base cert vpn; keyed = vpn; };
}
`

func TestDeadServicesAreNamed(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, deadServicesFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")
	run(0, "deploy-ssh apply .#base --settle-time 0")

	t.Log("somebody stops a wanted service")
	web(0, "systemctl stop db")
	run(0, "deploy-ssh status .#base | tee /root/status; ! grep systemctl /root/status", "stopped, maybe on purpose: db.service\n")
	for _, verb := range []string{"plan", "apply"} {
		run(0, "deploy-ssh "+verb+" .#base", "enabled, but stopped: db.service\n", "-- systemctl start db.service\n")
	}
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("a job fails until its cause is gone, and a restart takes two services down")
	web(0, "systemctl start game; systemctl start --no-block dump")
	run(4, "deploy-ssh apply .#cert --settle-time 0", "order.service failed")
	run(4, "deploy-ssh apply .#cert --settle-time 0 --retry-failed", "order.service failed")
	web(0, "touch /root/dns")
	run(0, "deploy-ssh apply .#cert --settle-time 0 --retry-failed", "started: order.service", "still down: dump.service, game.service\n")
	web(0, "test ! -e /root/dns")

	t.Log("a service that recovers shows its error during the wait")
	web(0, `echo 'mkdir /root/tried || exit 0; echo unknown directive; sleep 1; exit 1' >/root/check`)
	run(4, "deploy-ssh apply .#vpn --settle-time 1s 2>&1", "web1: site.service failed: unknown directive", "vpn.service failed")

	t.Log("the VPN gets its key, and cuts us off in both systems")
	web(0, "touch /root/key")
	run(1, impatientApply("keyed"), `"verdict":"rolled-back"`, "it stopped vpn.service")
	web(0, "systemctl is-active db && systemctl is-active site")
}
