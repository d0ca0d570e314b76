package scenario_test

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/newhost.nix
var newHostFlake string

// startNewHost starts a Debian host whose user alice has no rule for sudo, and whose store trusts her.
func startNewHost(t *testing.T) (run, host func(code int, script string, patterns ...string) string) {
	t.Helper()
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{{Name: "debian"}}}, newHostFlake)
	if err := r.Host("debian").PoseAsDebian(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	run, host = rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("debian"), "/home/alice")
	run(0, "printf one >version; printf 0 >megabytes; echo '{ }' >node.nix")
	return run, host
}

func hasVerdict(verdict string) string { return `"verdict":"` + verdict + `"` }

func TestWaitForHost(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	run, host := startNewHost(t)
	const waits = "deploy-ssh apply --json --wait-for-host 1h"
	host(0, "rm -f .bashrc; mv .ssh/authorized_keys .ssh/later; systemctl stop ssh")

	t.Log("the wait ends")
	run(1, "deploy-ssh apply --json --wait-for-host 1s", hasVerdict("unreachable"), "Connection refused", "gave up after waiting 1s")

	t.Log("sshd starts late, and the login key comes later still")
	run(0, inBackground("--json --wait-for-host 1h")+` await 'grep -q "be reached yet" /root/run.log'`)
	host(0, "systemctl start ssh")
	run(0, `await 'grep -q "install the login key" /root/run.log'`)
	host(0, "mv .ssh/later .ssh/authorized_keys")
	run(0, afterBackground, hasVerdict("switched"), `waited \S+ for the host`)

	t.Log("nobody waits for a wrong machine, a known host that refuses the login, or a changed host key")
	run(1, `echo '{ expect.hostName = "other"; }' >node.nix; `+waits, hasVerdict("wrong-host"))
	host(0, "mv .ssh/authorized_keys .ssh/later")
	run(1, "echo '{ }' >node.nix; "+waits, hasVerdict("login-refused"))
	host(0, "systemctl stop ssh; mv .ssh/later .ssh/authorized_keys")
	run(0, inBackground("--json --wait-for-host 1h")+` await 'grep -q "be reached yet" /root/run.log'`)
	host(0, "rm /etc/ssh/ssh_host_*; ssh-keygen -A; systemctl start ssh")
	run(1, afterBackground, hasVerdict("host-key-refused"))
}

func TestFirstHome(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	run, host := startNewHost(t)
	// This sudo writes down each call.
	host(0, `echo mine >.bashrc; install -m 666 /dev/null /tmp/sudo-calls; mkdir /opt/real; mv /usr/bin/sudo /opt/real
		printf '#!/bin/sh\necho call >>/tmp/sudo-calls\nexec /opt/real/sudo "$@"\n' >/usr/bin/sudo; chmod 755 /usr/bin/sudo`)
	const noSudo = "[ ! -s /tmp/sudo-calls ]"

	t.Log("the distribution's .bashrc is in the way")
	run(1, "deploy-ssh apply", `debian +activation-failed`, `deploy-ssh apply .*--backup-extension backup`)
	host(0, "echo older >.bashrc.old")
	run(1, "deploy-ssh apply -b old", `another\s+--backup-extension`)
	run(2, "deploy-ssh apply -b ../x", "file name extension")
	run(0, `echo '{ deploy.backupExtension = "orig"; }' >node.nix; deploy-ssh apply`, `debian +switched`)
	host(0, "cat .bashrc .bashrc.orig .bashrc.old", "^one\nmine\nolder\n$")

	t.Log("her own home needs no root")
	out := run(0, "echo '{ }' >node.nix; deploy-ssh status; deploy-ssh generations; printf two >version; deploy-ssh plan; deploy-ssh apply; deploy-ssh rollback")
	if strings.Contains(out, "sudo") {
		t.Errorf("the output names sudo:\n%s", out)
	}
	host(0, noSudo)
	run(0, "deploy-ssh exec debian -- id -un", "alice")
	run(1, "deploy-ssh exec debian --root --json -- id -un", "elevation-refused")

	t.Log("steps do, unless the node turns elevate off")
	const step = `after = [ { name = "who"; run = "id -un >/tmp/who"; } ];`
	run(1, "echo '{ "+step+" }' >node.nix; deploy-ssh apply --json", hasVerdict("elevation-refused"))
	host(0, ": >/tmp/sudo-calls")
	run(0, "echo '{ "+step+" elevate = false; }' >node.nix; deploy-ssh apply --json", hasVerdict("switched"))
	host(0, noSudo+"; cat /tmp/who", "^alice\n$")

	t.Log("so does a copy to a store that doesn't trust her")
	host(0, "sed -i /^trusted-users/d /etc/nix/nix.conf; systemctl restart nix-daemon; await 'nix-store --store daemon --check-validity'")
	run(0, "echo '{ }' >node.nix; deploy-ssh apply --json", hasVerdict("unchanged"), "continuing without root")
	run(1, "printf three >version; deploy-ssh apply --json", hasVerdict("elevation-refused"), "trusted-users")
	host(0, "echo 'alice ALL=(root) NOPASSWD: /bin/sh' >/etc/sudoers.d/alice")
	run(0, "deploy-ssh plan --json; deploy-ssh apply --json", `"elevate":"sudo"`, "using sudo, because", hasVerdict("switched"))
	host(0, "cat .bashrc", "^three\n$")
}

func TestMinFree(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	run, host := startNewHost(t)
	// Nothing protects the library, which the home needs, and 20 MB of garbage leave too little room for the rest.
	library := strings.TrimSpace(run(0, "nix build --no-link --print-out-paths .#library 2>/dev/null"))
	host(0, "rm -f .bashrc; mount -t tmpfs -o size=32m,mode=1775 tmpfs /nix/store; systemctl restart nix-daemon")
	run(0, "NIX_SSHOPTS='-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null' nix-copy-closure --to root@debian "+library)
	const litter = "for i in 1 2 3 4; do head -c 5M /dev/urandom >/tmp/garbage; nix-store --add /tmp/garbage; done"
	const garbage = "ls /nix/store | grep -c garbage"
	host(0, litter)

	t.Log("a host without min-free keeps its garbage")
	run(1, "printf 15 >megabytes; deploy-ssh apply --json", hasVerdict("copy-failed"), "the missing paths need")
	host(0, garbage+"; echo 'min-free = 1000000' >>/etc/nix/nix.conf", "^4\n$")

	t.Log("so does a plan")
	run(0, "deploy-ssh plan", `min-free`)
	host(0, garbage, "^4\n$")

	t.Log("a deploy makes room, although more than min-free is free")
	run(0, "deploy-ssh apply --json", hasVerdict("switched"), "collected .* of garbage", `"missing":1\b`)
	host(0, garbage, "^[123]\n$")

	t.Log("what doesn't fit even then is refused, also as root")
	run(1, `printf 25 >megabytes; echo '{ ssh.user = "root"; }' >node.nix; deploy-ssh apply --json`, hasVerdict("copy-failed"), "the missing paths need")
	host(0, "! "+garbage+"; cat .bashrc", "^0\none\n$")
}
