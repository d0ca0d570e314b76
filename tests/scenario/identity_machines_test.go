package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const machinesFlake = `{
  outputs = _:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = system: name: { inherit name; toplevel = mkToplevel { name = system; }; };
      both = system: more: map (name: node system name // more) [ "web1" "web2" ];
      pooled = system: node system "web1" // {
        secrets.token.command = [ "echo" "token-of-${system}" ];
        before = [ { name = "drain"; on = "deployer"; run = "echo out >/root/pool"; } ];
        after = [ { name = "enable"; on = "deployer"; run = "echo in >/root/pool"; } ];
      };
      expect.machineId = "00000000000000000000000000000007";
    in {
      first = mkToplevel { name = "first"; };
      clones = both "clones" { };
      expected = both "expected" { inherit expect; };
      local = [ (node "expected" "web1" // { local = true; }) ];
      twice = both "twice" { };
      forgets = [ (pooled "forgets") (node "forgets" "web2") ];
      strict = [ (pooled "strict" // { inherit expect; }) ];
    };
}`

// forgetsItsID gives a host another machine id in each boot. It changes when sshd and the sessions have ended.
const forgetsItsID = `cd /usr/lib/systemd/system
printf '%s\n' '[Unit]' DefaultDependencies=no 'Before=sysinit.target shutdown.target' Conflicts=shutdown.target '[Service]' Type=oneshot RemainAfterExit=yes \
  'ExecStop=/bin/sh -c "tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id"' >forget.service
ln -s ../forget.service sysinit.target.wants/
systemctl daemon-reload; systemctl start forget`

// Machines can share a machine id, and one machine can have a new one in each boot.
func TestMachineIDs(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, machinesFlake)
	w := &identities{rig: r, web1: r.Host("web1"), web2: r.Host("web2"), sshd: 4000}
	const shareID = `printf '%032d\n' 7 >/etc/machine-id`
	for _, h := range r.Hosts() {
		w.sh(t, h, shareID)
	}
	read := func(h *rig.Host, script string) string { return strings.TrimSpace(w.sh(t, h, script)) }

	t.Run("clones", func(t *testing.T) {
		for _, nodes := range []string{"clones", "expected"} {
			o := w.deploy(t, nodes, "", "-p 2")
			for _, h := range r.Targets {
				o.want(t, h.Name, verdict.Switched)
				has(t, read(h, "readlink /run/current-system"), "-"+nodes)
			}
		}
		w.deploy(t, "local", "").want(t, "web1", verdict.Unchanged) // a clone of the deployer
	})

	t.Run("one machine with two keys", func(t *testing.T) {
		w.sh(t, w.web1, "ssh-keygen -q -t ed25519 -N '' -f /root/second_key; systemd-run -q /usr/sbin/sshd -D -f /dev/null -p 4022 -h /root/second_key; await 'ss -Htln | grep :4022'")
		o := w.deploy(t, "twice", `{"nodes": {"web2": {"host": "web1", "options": ["Port=4022"]}}}`)
		o.want(t, "web1", verdict.Switched)
		o.want(t, "web2", verdict.WrongHost, "both nodes lead to one machine")
	})

	w.sh(t, w.web1, forgetsItsID+`
useradd -m -s /bin/bash alice; cp -r /root/.ssh ~alice/; chown -R alice ~alice/.ssh; echo alice:`+canary+` | chpasswd
echo 'alice ALL=(root) ALL' >/etc/sudoers.d/alice`)
	w.write(t, r.Deployer, "/root/password", canary, 0o600)
	const reboot = "--reboot --reboot-timeout 90s"

	// The second node is first contacted after the reboot.
	t.Run("a new id in each boot", func(t *testing.T) {
		before := read(w.web1, "cat /etc/machine-id")
		o := w.deploy(t, "forgets", `{"nodes": {"web1": {"user": "alice", "elevate": "sudo"}, "web2": {"host": "`+w.web1.Addr+`"}}}`,
			reboot, "--batch 1 --password-file /root/password")
		o.want(t, "web1", verdict.Switched)
		o.want(t, "web2", verdict.WrongHost, "both nodes lead to one machine")
		want(t, "the secret", read(w.web1, "cat /run/deploy-ssh-secrets/token || :"), "token-of-forgets")
		want(t, "the pool", read(r.Deployer, "cat /root/pool"), "in")
		if read(w.web1, "cat /etc/machine-id") == before {
			t.Error("the host has kept its machine id")
		}
	})

	t.Run("an expected id", func(t *testing.T) {
		w.sh(t, w.web1, shareID)
		w.deploy(t, "strict", "", reboot).want(t, "web1", verdict.Unknown, "expect.machineId")
		w.sh(t, w.web1, "test ! -e /run/deploy-ssh-secrets/token")
	})
}
