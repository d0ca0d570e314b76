package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Logins that real sshds with their default penalties refuse or hold.
func TestRefusedLogins(t *testing.T) {
	tooltest.Slow(t)
	testIdentity(t, []identityTest{
		{"DroppedKey", droppedKey},
		{"JumpHost", weekly(refusingJumpHost)},
		{"Causes", weekly(causesOfRefusals)},
		{"LockedKeyOfAnInput", weekly(lockedKeyOfAnInput)},
	})
}

// penalised is in the log of an sshd that begins to block an address.
const penalised = "activating ipv"

// A new system drops the deployer's key. We keep trying for longer than sshd bears a try every two seconds.
func droppedKey(t *testing.T, w *identities) {
	since, settings := w.now(t, w.web1), options("web1", "Port=2201")
	w.deploy(t, "drops-key", settings, "--confirm-timeout 20s").want(t, "web1", verdict.RolledBack, "Permission denied")
	w.deploy(t, fresh(0), settings).want(t, "web1", verdict.Switched)
	if w.logged(t, w.web1, since, penalised) > 0 {
		t.Error("sshd has blocked the deployer")
	}
}

func refusingJumpHost(t *testing.T, w *identities) {
	port := w.ownSSHD(t, w.gw, "AuthorizedKeysFile none\n")
	o := w.deploy(t, "some", fmt.Sprintf(`{"defaults": {"options": ["ProxyJump=gw:%d"]}}`, port))
	for n := range 8 {
		o.want(t, fmt.Sprint("k", n), verdict.LoginRefused, "the jump host gw refused", "Permission denied")
	}
	if strings.Contains(w.sshdLog(t, w.gw, port), penalised) {
		t.Error("the jump host has blocked the deployer")
	}
}

func causesOfRefusals(t *testing.T, w *identities) {
	// PAM opens a session as slowly as with a logind that hangs.
	w.sh(t, w.web2, "sed '$a session required pam_exec.so /bin/sleep 30' /etc/pam.d/sshd >/etc/pam.d/hangs")
	for _, tt := range []struct {
		name, sshd, flags string
		want              verdict.Verdict
		reason            string
	}{
		{"only passwords", "PermitRootLogin yes\nPubkeyAuthentication no\n", "", verdict.LoginRefused, "wants a password or a second factor"},
		{"a second factor", "PermitRootLogin yes\nAuthenticationMethods publickey,keyboard-interactive\n", "", verdict.LoginRefused, "wants a password or a second factor"},
		{"too many keys", "AuthorizedKeysFile none\nMaxAuthTries 1\n", "", verdict.LoginRefused, "too many wrong keys"},
		{"no session", "PAMServiceName hangs\n", "--keepalive-timeout 4s", verdict.Unreachable, "the login worked, but the host opened no session"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if strings.Contains(tt.sshd, "PAMServiceName") && !w.sshdKnows(t, w.web2, "PAMServiceName") {
				t.Skip("this sshd is older than 9.8")
			}
			port := w.ownSSHD(t, w.web2, tt.sshd)
			w.deploy(t, "web2", options("web2", fmt.Sprint("Port=", port)), tt.flags).want(t, "web2", tt.want, tt.reason)
		})
	}
	t.Run("blocked by earlier logins", func(t *testing.T) {
		if !w.sshdKnows(t, w.web2, "PerSourcePenalties") {
			t.Skip("this sshd is older than 9.8")
		}
		port := w.ownSSHD(t, w.web2, "AuthorizedKeysFile none\n")
		w.sh(t, w.rig.Deployer, fmt.Sprintf("for i in 1 2 3 4 5 6 7 8; do /usr/bin/ssh -4 -o BatchMode=yes -o StrictHostKeyChecking=accept-new -p %d web2 true & done; wait", port))
		w.deploy(t, "web2", options("web2", fmt.Sprint("Port=", port), "AddressFamily=inet")).want(t, "web2", verdict.Unreachable, "closes the connection before a login")
	})
}

func (w *identities) sshdKnows(t *testing.T, h *rig.Host, keyword string) bool {
	t.Helper()
	return strings.Contains(w.sh(t, h, "/usr/sbin/sshd -G"), strings.ToLower(keyword)+" ")
}

// The key for a flake's input has a passphrase, and no agent holds it. Then its server is unknown.
func lockedKeyOfAnInput(t *testing.T, w *identities) {
	d, port := w.rig.Deployer, w.ownSSHD(t, w.gw, "AuthorizedKeysFile none\n")
	w.sh(t, d, "ssh-keygen -q -t ed25519 -N secret -f /root/locked")
	w.write(t, d, "/root/.ssh/config", fmt.Sprintf("Host forge\n HostName gw\n Port %d\n IdentityFile /root/locked\n StrictHostKeyChecking accept-new\n", port), 0o600)
	const rev = "0123456789012345678901234567890123456789"
	for name, flake := range map[string]string{
		"input": `{ inputs.private.url = "git+ssh://root@forge/private?ref=main"; outputs = _: { nodes = [ ]; }; }`,
		"node": `{ outputs = _: { nodes = [ { name = "web1"; host = "web1";
			toplevel = import (builtins.fetchGit { url = "ssh://root@forge/private"; ref = "main"; rev = "` + rev + `"; }); } ]; }; }`,
	} {
		dir := rigworld.Flake + "-" + name
		w.write(t, d, dir+"/flake.nix", flake, 0o644)
		if o := w.program(t, "", "apply "+dir+"#nodes"); o.Code == 0 || !strings.Contains(o.Stdout+o.Stderr, "ssh-add /root/locked") {
			t.Errorf("%s: exit code %d, and no word of the locked key:\n%s%s", name, o.Code, o.Stdout, o.Stderr)
		}
	}
	w.sh(t, d, `sed -i 's,StrictHostKeyChecking .*,UserKnownHostsFile /dev/null,' /root/.ssh/config`)
	if o := w.program(t, "", "apply "+rigworld.Flake+"-input#nodes"); o.Code == 0 || !strings.Contains(o.Stderr, "add it to known_hosts") {
		t.Errorf("exit code %d, and no word of the unknown server:\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
}
