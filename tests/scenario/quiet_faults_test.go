package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const quietFaultsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      system = name: more: mkToplevel (more // {
        inherit name;
        units = more.units or { } // { "systemd-named.service" = wanted "[Service]\nExecStart=/bin/sleep infinity\n"; };
      });
      served = edit: {
        "server.service" = wanted "[Service]\nEnvironment=EDIT=${edit}\nRuntimeDirectory=server\nExecStartPre=/bin/sleep 4\nExecStart=/bin/sleep infinity\n";
        # It fails only after the switch has queued its jobs, one of which would otherwise start it again.
        "client.service" = wanted ''
          [Unit]
          After=server.service
          [Service]
          Restart=always
          RestartSec=300
          ExecStart=/bin/sh -c 'touch /run/server/client; while test -e /run/server/client || ! test -e /run/server; do sleep 0.1; done; sleep 3; exit 1'
        '';
      };
      node = name: more: [ { name = "web1"; toplevel = system name more; } ];
    in
    { first = system "first" { }; } // builtins.mapAttrs node {
      openKey.tmpfiles = [ "z /etc/ssh/ssh_host_ed25519_key 0640 root users" ];
      socket.units."systemd-named.socket" = wanted "[Socket]\nListenStream=/run/named.socket\n";
      serverOne.units = served "one";
      serverTwo.units = served "two";
      bootOnly.faults.activate = "fails-at-boot";
      container.units."container@box.service" = wanted ''
        [Service]
        Type=notify
        Delegate=yes
        KillMode=mixed
        ExecStart=systemd-nspawn --keep-unit --notify-ready=yes -M box -D /srv/box --bind-ro=/usr --boot systemd.unit=shop.service
      '';
    };
}
`

// The container's service dies a second after the container has said that it is ready.
const makeContainer = `mkdir -p /srv/box/usr /srv/box/etc/systemd/system; cp -P /bin /sbin /lib* /srv/box; cd /srv/box/etc
	cp /etc/passwd /etc/group /etc/os-release .; systemd-id128 new >machine-id
	ln -s /dev/null systemd/system/stage-2.service
	printf '[Unit]\nWants=dbus.service\n[Service]\nExecStart=/bin/sh -c "sleep 1; test -e /etc/stock && exec sleep infinity; echo out of stock; exit 1"\n' >systemd/system/shop.service`

// After each of these, systemctl --failed on the host lists nothing.
func TestFaultsThatFailNoUnit(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, quietFaultsFlake)
	run := rigworld.Script(t, r.Deployer, rigworld.Flake)
	web := rigworld.Script(t, r.Host("web1"), "/")

	t.Log("one of two host keys becomes unusable")
	run(1, "deploy-ssh apply --settle-time 0 --json .#openKey", `"verdict":"activation-failed"`, "ssh_host_ed25519_key' are too open")
	web(0, "systemctl restart ssh")

	t.Log("systemd refuses a new socket")
	run(0, "deploy-ssh apply --settle-time 0 --json .#socket", "already running: systemd-named.socket")

	t.Log("a service dies in a container")
	if err := r.Host("web1").Install(t.Context(), "systemd-container"); err != nil {
		t.Fatal(err)
	}
	web(0, makeContainer)
	const logs = "journalctl -M box -n 50 -u shop.service"
	run(4, "deploy-ssh apply --settle-time 5s .#container", "box/shop.service failed", "out of stock", logs)
	run(7, "deploy-ssh status .#container >/root/status || code=$?; cat /root/status; exit $code", "broken", "box/shop.service")
	run(0, `eval "$(grep -m 1 -o 'deploy-ssh exec .*' /root/status)"`, "out of stock")
	web(0, "touch /srv/box/etc/stock")
	run(0, "deploy-ssh apply --settle-time 2s .#container; deploy-ssh status .#container", "starting box/shop.service", "1 node up to date")

	t.Log("a client loses its server, and would wait five minutes for its restart")
	run(0, "deploy-ssh apply --settle-time 0 .#serverOne")
	run(0, "deploy-ssh apply --settle-time 2s --auto-rollback .#serverTwo", "client.service has failed; starting it again")
	web(0, "systemctl is-active client")

	t.Log("a snippet fails only at boot")
	run(0, "deploy-ssh apply --settle-time 0 .#bootOnly")
	if err := r.Host("web1").Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	run(7, "deploy-ssh status .#bootOnly", `the activation failed at boot \(fault\)`, "deploy-ssh apply")
	run(0, "deploy-ssh apply --settle-time 0 .#bootOnly", "switched")
	run(0, "deploy-ssh status .#bootOnly; deploy-ssh apply .#bootOnly", "up to date", "unchanged")

	t.Log("--force activates too, and a rollback still undoes the last change")
	run(0, "deploy-ssh apply --force -v --settle-time 0 .#bootOnly", "--force was given", "switched")
	run(0, "deploy-ssh rollback --settle-time 0 .#bootOnly")
	web(0, "grep -q two /etc/systemd/system/server.service")
}
