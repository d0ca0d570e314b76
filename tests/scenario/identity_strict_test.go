package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// A user whose own ssh accepts only known keys gets the same from a deploy: a host that
// plain ssh refuses gets no login.
func strictUser(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.write(t, d, "/root/real", "[web1]:2201 "+w.key1+"\n", 0o644)
	w.write(t, d, "/root/revoked", w.key1+"\n", 0o644)
	known := "[web1]:2201 " + w.key1 + "\n"
	for _, tt := range []struct {
		name, config string
		known        string // what the user's known_hosts has
		settings     string
		login        bool
		reason       string
		asks         bool // plain ssh would ask a person, which no deploy does
	}{
		{name: "yes", config: "StrictHostKeyChecking yes", reason: "StrictHostKeyChecking yes"},
		{name: "yes, and known", config: "StrictHostKeyChecking yes", known: known, login: true},
		{name: "yes, and pinned", config: "StrictHostKeyChecking yes\n UserKnownHostsFile /root/real", settings: pinned("web1", w.key1), login: true},
		{name: "in another file", config: "StrictHostKeyChecking yes\n UserKnownHostsFile /root/none", known: known, reason: "/root/none"},
		{name: "by a command", config: "StrictHostKeyChecking yes\n KnownHostsCommand /bin/cat /root/real", login: true},
		{name: "a command alone", config: "KnownHostsCommand /bin/cat /root/real", login: true},
		{name: "a command with another key", config: "KnownHostsCommand /bin/echo %H " + w.gwKey, reason: "KnownHostsCommand"},
		{name: "for commands", config: "Match sessiontype exec\n StrictHostKeyChecking yes", reason: "StrictHostKeyChecking yes"},
		{name: "for shells", config: "Match sessiontype shell\n StrictHostKeyChecking yes", reason: "StrictHostKeyChecking yes", asks: true},
		{name: "ask, where nobody can be asked", config: "StrictHostKeyChecking ask\n BatchMode yes", reason: "StrictHostKeyChecking ask"},
		{name: "ask", config: "StrictHostKeyChecking ask", login: true, asks: true},
		{name: "nothing", config: "Compression no", login: true, asks: true},
		{name: "revoked, and pinned", config: "Compression no", known: "@revoked * " + w.key1 + "\n", settings: pinned("web1", w.key1), reason: "/root/.ssh/known_hosts line 1"},
		{name: "revoked", config: "RevokedHostKeys /root/revoked", known: known, reason: "revoked"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			w.write(t, d, "/root/.ssh/config", "Host web1\n Port 2201\n "+tt.config+"\n", 0o600)
			if tt.known != "" {
				w.write(t, d, "/root/.ssh/known_hosts", tt.known, 0o600)
			}
			plain, err := d.Run(t.Context(), rig.Cmd{Args: []string{"/usr/bin/ssh", "-o", "BatchMode=yes", "web1", "true"}})
			if err != nil {
				t.Fatal(err)
			}
			if !tt.asks && (plain.Code == 0) != tt.login {
				t.Errorf("plain ssh: exit code %d, want a login: %v\n%s", plain.Code, tt.login, plain.Stderr)
			}
			since := w.now(t, w.web1)
			o := w.deploy(t, "web1", tt.settings)
			if tt.login {
				o.want(t, "web1", verdict.Unchanged)
				return
			}
			o.want(t, "web1", verdict.HostKeyRefused, tt.reason)
			if n := w.authRequests(t, w.web1, since); n != 0 {
				t.Errorf("sshd saw %d login requests, want none", n)
			}
		})
	}
	t.Run("revoked under another name", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/known_hosts", "@revoked old "+w.gwKey+"\n", 0o600)
		since := w.now(t, w.gw)
		w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222")).want(t, "web1", verdict.HostKeyRefused, "the jump host [gw]:2222", "marked as revoked")
		if n := w.authRequests(t, w.gw, since); n != 0 {
			t.Errorf("the jump host's sshd saw %d login requests, want none", n)
		}
	})
	t.Run("for the jump host", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/config", "Host gw\n StrictHostKeyChecking yes\n", 0o600)
		since := w.now(t, w.gw)
		o := w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"))
		o.want(t, "web1", verdict.HostKeyRefused, "the jump host [gw]:2222", "StrictHostKeyChecking yes")
		if n := w.authRequests(t, w.gw, since); n != 0 {
			t.Errorf("the jump host's sshd saw %d login requests, want none", n)
		}
		if saved := w.sh(t, d, "cat /root/.ssh/known_hosts 2>/dev/null; true"); strings.Contains(saved, w.gwKey) {
			t.Error("the jump host's key was saved")
		}
	})
}
