package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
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
      node = name: more: [ { name = "web1"; toplevel = system name more; } ];
    in
    { first = system "first" { }; } // builtins.mapAttrs node {
      openKey.tmpfiles = [ "z /etc/ssh/ssh_host_ed25519_key 0640 root users" ];
      socket.units."systemd-named.socket" = wanted "[Socket]\nListenStream=/run/named.socket\n";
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
	printf '[Unit]\nWants=dbus.service\n[Service]\nExecStart=/bin/sh -c "sleep 1; echo out of stock; exit 1"\n' >systemd/system/shop.service`

// After each of these, the switch exits with 0 and the host has no failed unit.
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
	const (
		named = "failed in container box: shop.service"
		logs  = "journalctl -M box -n 50 -u shop.service"
	)
	run(0, "deploy-ssh apply --settle-time 5s .#container", named, logs)
	run(0, "deploy-ssh status .#container >/root/status && cat /root/status", "1 node up to date", named)
	run(0, `eval "$(grep -o 'deploy-ssh exec .*' /root/status)"`, "out of stock")
}
