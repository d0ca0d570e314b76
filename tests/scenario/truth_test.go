package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const falseSuccessFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      node = name: system: [ { name = "web1"; toplevel = mkToplevel ({ inherit name; } // system); } ];
      site = address: page: {
        etc."nginx/site.conf" = "daemon off; pid /run/site.pid; error_log stderr; events {} http { server { listen ${address}; return 200 ${page}; } }";
        units."site.service" = wanted ''
          [Unit]
          X-Reload-Triggers=${page}
          [Service]
          ExecStart=/usr/sbin/nginx -c /etc/nginx/site.conf
          ExecReload=/bin/kill -HUP $MAINPID
        '';
      };
      db = days: { "db.service" = wanted "[Service]\nExecStart=/bin/sleep ${days}\n"; };
      helper = name: { "${name}.service" = { wantedBy = [ "db.service" ]; text = "[Service]\nExecStart=/bin/sleep infinity\n"; }; };
      firmware = { loader = "external"; etc.fstab = "/var/firmware /boot/firmware none bind,noauto,x-systemd.automount 0 0\n"; };
    in
    { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node {
      public = site "8080" "public";
      edited = site "8080" "edited";
      private = site "127.0.0.1:8080" "private";
      db.units = db "1d";
      archiver.units = db "1d" // helper "archiver";
      exporter.units = db "2d" // helper "archiver" // helper "exporter";
      pi = firmware;
    };
}
`

// In each of these, the switch and systemd report success for something that hasn't happened.
func TestNoFalseSuccess(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, falseSuccessFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")
	const apply = "deploy-ssh apply --settle-time 0 "

	t.Log("nginx can't move a port in a reload, and the retry has no reason to reload it")
	run(0, apply+".#public")
	run(0, apply+".#edited")
	for range 2 {
		run(4, apply+".#private", "refused its reload", "127.0.0.1:8080 failed", "-- systemctl restart site.service\n")
	}
	web(0, "curl -s localhost:8080", "edited")
	run(7, "deploy-ssh status .#private", "refused its reload", "-- systemctl restart site.service\n")
	web(0, "systemctl restart site")
	run(7, "deploy-ssh status .#private", "working again: site.service")
	run(0, apply+".#private")
	web(0, "curl -s localhost:8080", "private")

	t.Log("only a running service wants a new unit")
	run(0, apply+".#db")
	run(0, "deploy-ssh plan .#archiver | tr -s ' \\n' ' '", "none would stop, start or restart", "systemctl start archiver.service")
	run(0, apply+".#archiver", "already running wants it: archiver.service\n", "-- systemctl start archiver.service\n")
	web(0, "! systemctl is-active archiver")
	run(0, "deploy-ssh plan .#exporter | tr -s ' '", "start archiver.service, exporter.service\n")
	run(0, apply+".#exporter >/root/result; ! grep 'not started' /root/result")
	web(0, "systemctl is-active archiver && systemctl is-active exporter")

	t.Log("the partition of a loader that we can't read is not mounted")
	web(0, "mkdir -p /var/firmware /boot/firmware")
	run(1, apply+"--goal boot .#pi", "/boot/firmware is not a mounted partition")
	web(0, "mount --bind /var/firmware /boot/firmware")
	run(0, apply+"--goal boot .#pi")
}
