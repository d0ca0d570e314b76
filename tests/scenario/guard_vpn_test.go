package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// tunVPN works like Tailscale or OpenVPN: a process moves packets between a tun device and a UDP socket.
const tunVPN = `#!/usr/bin/python3
# usage: vpn KEY_FILE ADDRESS [SERVER]. It ignores packets with another key.
import fcntl, os, select, socket, subprocess, sys

TUNSETIFF, TUN_WITHOUT_HEADER, PORT = 0x400454CA, 0x1001, 1194
key = open(sys.argv[1], "rb").read()
server = (sys.argv[3], PORT) if len(sys.argv) > 3 else None
device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, b"office".ljust(16, b"\0") + TUN_WITHOUT_HEADER.to_bytes(2, sys.byteorder))
subprocess.run(["ip", "address", "add", sys.argv[2], "dev", "office"], check=True)
subprocess.run(["ip", "link", "set", "office", "mtu", "1380", "up"], check=True)
wire = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
wire.bind(("", PORT))
peer = server
while True:
    readable = select.select([device, wire], [], [], 0.2)[0]
    if server and not readable:
        wire.sendto(key, server)  # a restarted server learns our address from this
    if device in readable:
        packet = os.read(device, 1500)
        if peer:
            wire.sendto(key + packet, peer)
    if wire in readable:
        message, sender = wire.recvfrom(1500)
        if message.startswith(key):
            peer = sender
            if message != key:
                os.write(device, message[len(key):])
`

// vpnFlake reaches w1 through that VPN, under a name that no list of ours has, and w2 directly.
const vpnFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Service]\n${text}\n"; };
      shop = version: derivation { name = "shop-${version}"; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "echo exec sleep infinity >$out" ]; };
      system = label: version: key: more: mkToplevel ({
        name = "w1";
        inherit label;
        units."office.service" = service "ExecStart=/root/vpn ${key} 10.99.0.1/24";
        units."shop.service" = service "StateDirectory=shop\nExecStartPre=touch /var/lib/shop/${version}\nExecStart=/bin/sh ${shop version}";
      } // more);
      plain = system "v2" "1.7" "/root/key" { };
      w1 = fields: { name = "w1"; host = "10.99.0.1"; deploy.confirmTimeout = "30s"; toplevel = plain; } // fields;
      w2 = fields: { name = "w2"; deploy.confirmTimeout = "30s"; toplevel = mkToplevel { name = "w2"; }; } // fields;
    in {
      first = mkToplevel { name = "first"; };
      setUp = [ (w1 { host = "w1"; }) ];
      careless = [
        (w1 { after = [
          { name = "key"; put = { path = "/root/key"; text = "typo"; }; }
          { name = "restart"; always = true; run = "systemctl restart office"; }
        ]; })
        (w2 { after = [
          { name = "harden"; put = { path = "/etc/ssh/sshd_config.d/01-harden.conf"; text = "PermitRootLogin no\n"; }; }
          { name = "reload"; run = "systemctl reload ssh"; undo = "systemctl reload ssh"; }
        ]; })
      ];
      healthy = [ (w1 { after = [ {
        name = "migrate";
        always = true;
        run = "systemctl restart office; until test -e /root/enough; do echo row; sleep 0.5; done";
        undo = "touch /root/unmigrated";
      } ]; }) ];
      upgrade = [ (w1 { toplevel = system "v3" "2.3" "/root/typo" {
        preSwitchChecks.slow = "touch /root/switching; until test -e /root/killed; do sleep 0.2; done";
      }; }) ];
    };
}
`

func TestGuardBehindAVPN(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22)}}, vpnFlake)
	w := &stepsWorld{planner{r: r}}
	w1 := r.Host("w1")
	for _, h := range []*rig.Host{r.Deployer, w1} {
		w.sh(t, h, "printf %s "+shell.Quote(tunVPN)+" >/root/vpn; chmod +x /root/vpn; echo good >/root/key; echo typo >/root/typo")
	}
	w.sh(t, r.Deployer, "systemd-run -q /root/vpn /root/key 10.99.0.2/24 w1")
	w.apply(t, ".#setUp", 0)
	const guardEnds = "await '! systemctl -q is-active deploy-ssh-*-back.service'"
	const reachesW1 = `await "timeout 5 bash -c 'head -c 4 </dev/tcp/10.99.0.1/22' | grep -q SSH-"`
	w.sh(t, r.Deployer, reachesW1)
	// killWhen starts a deploy, and kills it once a condition holds on w1.
	killWhen := func(t *testing.T, attribute, condition string) {
		t.Helper()
		pid, err := start(t.Context(), r, attribute)
		if err != nil {
			t.Fatal(err)
		}
		w.sh(t, w1, "await "+shell.Quote(condition))
		w.sh(t, r.Deployer, "kill -KILL "+pid)
		w.sh(t, w1, `await '! ss -Htn state established sport = :22 | grep -q .'`)
	}

	t.Run("a wrong key and a wrong setting of sshd are undone", func(t *testing.T) {
		got, by := w.apply(t, ".#careless --all -p 2", verdict.ExitFailed)
		want(t, "results", got, "w1 after-failed, w2 after-failed")
		has(t, strings.Join(by["w1"].Notes.Whole(), "\n"), "had stopped or restarted office.service", `it undid the step "key"; it restarted office.service`)
		has(t, strings.Join(by["w2"].Notes.Whole(), "\n"), `it undid the step "harden"; it reloaded ssh.service`)
		w.call(t, "exec .#careless --all -- true", 0)
	})
	t.Run("a restart that has worked is not", func(t *testing.T) {
		before := w.sh(t, w1, "systemctl show -P InvocationID office")
		// The guard has seen traffic through the new process.
		killWhen(t, "healthy", "grep -v "+before+" /run/deploy-ssh/*/actions/proven | grep -q office")
		w.sh(t, w1, "touch /root/enough; "+guardEnds+"; test ! -e /root/unmigrated")
	})
	t.Run("an upgrade that restarts the VPN needs its deployer", func(t *testing.T) {
		// By then the guard has seen the open connection.
		killWhen(t, "upgrade", "test -e /root/switching && sleep 4")
		w.sh(t, w1, "touch /root/killed; "+guardEnds)
		has(t, w.sh(t, w1, "cat /run/deploy-ssh/*/keep.log"), "not keeping the upgrade")
		want(t, "the running and the default system", w.sh(t, w1, "for s in /run/current-system /nix/var/nix/profiles/system; do echo $(cat $s/nixos-version); done"), "v2\nv2")
		w.sh(t, r.Deployer, reachesW1)
	})
}
