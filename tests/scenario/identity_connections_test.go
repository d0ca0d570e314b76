package scenario_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

func TestConnections(t *testing.T) {
	tooltest.Slow(t)
	testIdentity(t, []identityTest{
		{"Jumps", jumps},
		{"EveryConnection", everyConnection},
		{"ReconnectToAnotherKey", reconnectToAnotherKey},
		{"UsersMaster", usersMaster},
	})
}

// Every ssh of a whole deploy through a jump host, with a reconnect: the command's,
// the copy's, the new one's and the hop's. What counts is what the real ssh makes of
// the arguments that it gets.
func everyConnection(t *testing.T, w *identities) {
	w.recordCalls(t)
	for _, tt := range []struct {
		name, attribute, settings, config string
		nodeChecking                      string
		pinned                            bool
	}{
		{name: "first use", attribute: fresh(4), settings: options("web1", "Port=2201", "ProxyJump=gw:2222"), nodeChecking: "accept-new"},
		{name: "pinned", attribute: "kills-sessions", settings: pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"), nodeChecking: "true", pinned: true},
		{name: "pinned, option", attribute: fresh(5), settings: pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222", "StrictHostKeyChecking=no"), nodeChecking: "false", pinned: true},
		{name: "pinned, client configuration", attribute: fresh(6), settings: pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"),
			config: "Host web1\n    StrictHostKeyChecking off\n", nodeChecking: "false", pinned: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			flags := ""
			if tt.config != "" {
				w.write(t, w.rig.Deployer, "/root/client.conf", tt.config, 0o600)
				flags = "-F /root/client.conf"
			}
			want := verdict.Switched
			if tt.attribute != "kills-sessions" {
				want, flags = verdict.Staged, flags+" --goal push"
			}
			o := w.deploy(t, tt.attribute, tt.settings, flags)
			o.want(t, "web1", want)
			kinds := map[string]int{}
			for _, c := range w.calls(t) {
				e := c.effective
				// Nobody may set these, for any of them.
				for key, want := range map[string]string{
					"batchmode": "yes", "requesttty": "false", "permitlocalcommand": "no", "controlpersist": "no", "loglevel": "INFO",
					"remotecommand": "", "stdinnull": "no", "forkafterauthentication": "no", "sessiontype": "default",
				} {
					got := e[key]
					switch {
					case key == "sessiontype" && (slices.Contains(c.argv, "-N") || slices.Contains(c.argv, "-W")):
						continue // it has no command at all
					case key == "permitlocalcommand" && slices.Contains(c.argv, "-oLocalCommand=echo started"):
						continue // Nix's own, on the command line
					}
					if got != want {
						t.Errorf("ssh %q: %s is %q, want %q", c.argv, key, got, want)
					}
				}
				switch host := e["host"]; {
				case host == "deploy-ssh-node":
					kinds["rider"]++
					if e["proxycommand"] != "false" || !strings.HasSuffix(e["controlpath"], "/ctl") {
						t.Errorf("ssh %q could dial: proxycommand %q, controlpath %q", c.argv, e["proxycommand"], e["controlpath"])
					}
				case host == "web1" && e["port"] == "2201":
					kinds["node"]++
					wantFile := stateKeys
					if tt.pinned {
						wantFile = "/pin"
					}
					if e["stricthostkeychecking"] != tt.nodeChecking || !strings.HasSuffix(e["userknownhostsfile"], wantFile) {
						t.Errorf("ssh %q: checking %q against %q, want %q against %s", c.argv, e["stricthostkeychecking"], e["userknownhostsfile"], tt.nodeChecking, wantFile)
					}
				case host == "gw" && e["port"] == "2222":
					kinds["hop"]++
					if e["stricthostkeychecking"] != "accept-new" || e["userknownhostsfile"] != stateKeys || e["controlpath"] != "" && e["controlpath"] != "none" {
						t.Errorf("hop %q: checking %q against %q, controlpath %q", c.argv, e["stricthostkeychecking"], e["userknownhostsfile"], e["controlpath"])
					}
				default:
					t.Errorf("an ssh to somewhere else: %q to %s port %s", c.argv, host, e["port"])
				}
				if e["host"] == "deploy-ssh-node" {
					continue
				}
				for key, want := range map[string]string{
					"connecttimeout": "15", "serveraliveinterval": "7", "serveralivecountmax": "3",
					"globalknownhostsfile": "/dev/null", "nohostauthenticationforlocalhost": "no", "verifyhostkeydns": "false",
					"updatehostkeys": "false",
				} {
					if e[key] != want {
						t.Errorf("ssh %q: %s is %q, want %q", c.argv, key, e[key], want)
					}
				}
				if command := e["knownhostscommand"]; !strings.HasPrefix(command, "/bin/sh /tmp/deploy-ssh.") {
					t.Errorf("ssh %q: %q could name known hosts", c.argv, command)
				}
				if kex := e["gssapikeyexchange"]; kex != "" && kex != "no" {
					t.Errorf("ssh %q: Kerberos can replace the host's key: %s", c.argv, kex)
				}
			}
			// One connection to the node and its hop, and a second one after the sessions were
			// killed. Commands and copy use these, with an ssh that can't connect by itself.
			least := 1
			if tt.attribute == "kills-sessions" {
				least = 2
			}
			if kinds["node"] < least || kinds["hop"] != kinds["node"] {
				t.Errorf("connections seen: %v, want at least %d to the node with as many hops", kinds, least)
			}
		})
	}
}

// Jump hosts: all goes through them; each is trusted on first use with the saved
// keys; the node's own key is checked end to end.
func jumps(t *testing.T, w *identities) {
	d := w.rig.Deployer
	const saved = stateKeys
	// Whatever reaches the nodes does so from the last hop.
	from := func(h *rig.Host, since string, hop *rig.Host) {
		t.Helper()
		all := w.logged(t, h, since, "Connection from ")
		right := w.logged(t, h, since, "Connection from "+hop.Addr+" ") + w.logged(t, h, since, "Connection from "+hop.Addr6+" ")
		if all == 0 || all != right {
			t.Errorf("%s saw %d connections, %d of them from %s", h.Name, all, right, hop.Name)
		}
	}
	t.Run("one hop, pinned node", func(t *testing.T) {
		w.fresh(t)
		since := w.now(t, w.web1)
		o := w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"))
		o.want(t, "web1", verdict.Unchanged)
		from(w.web1, since, w.gw)
		if text := w.sh(t, d, "cat "+saved); !strings.Contains(text, w.gwKey) || strings.Contains(text, w.key1) {
			t.Errorf("%s should have the hop's key alone:\n%s", saved, text)
		}
	})
	t.Run("two hops", func(t *testing.T) {
		w.fresh(t)
		w.authorize(t)
		since := w.now(t, w.web1)
		o := w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222,web2:2202"))
		o.want(t, "web1", verdict.Unchanged)
		from(w.web1, since, w.web2)
		if text := w.sh(t, d, "cat "+saved); !strings.Contains(text, w.gwKey) || !strings.Contains(text, w.key2) {
			t.Errorf("%s lacks a hop's key:\n%s", saved, text)
		}
	})
	t.Run("by the client configuration", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/config", "Host web1\n    Port 2201\n    ProxyJump gate\nHost gate\n    HostName gw\n    Port 2222\n", 0o600)
		since := w.now(t, w.web1)
		o := w.deploy(t, "web1", "")
		o.want(t, "web1", verdict.Unchanged)
		from(w.web1, since, w.gw)
	})
	t.Run("over the user's open connection", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/config", "Host gw\n    ControlPath /root/cm-%h\n", 0o600)
		w.sh(t, d, "ssh -F none -fN -p 2222 -o ControlMaster=yes -o ControlPath=/root/cm-gw -o StrictHostKeyChecking=accept-new -o BatchMode=yes gw >/dev/null 2>&1 </dev/null")
		defer w.sh(t, d, "ssh -F none -o ControlPath=/root/cm-gw -O exit gw")
		o := w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"))
		o.want(t, "web1", verdict.Unchanged)
		o.noted(t, "web1", "the jump host gw is reached over a connection that is open already (ControlPath /root/cm-gw)")
	})
	t.Run("a hop with a different key than the saved one", func(t *testing.T) {
		w.fresh(t)
		w.sh(t, d, "mkdir -p -m 700 /root/.local/state/deploy-ssh")
		w.write(t, d, saved, "[gw]:2222 "+otherKey+"\n", 0o600)
		since, sinceGw := w.now(t, w.web1), w.now(t, w.gw)
		o := w.deploy(t, "web1", pinned("web1", w.key1, "Port=2201", "ProxyJump=gw:2222"))
		o.want(t, "web1", verdict.HostKeyRefused, "the jump host [gw]:2222 shows a different key than the saved one", "("+saved+" line 1)", "shown:    ED25519 SHA256:")
		if n := w.authRequests(t, w.gw, sinceGw) + w.logged(t, w.web1, since, "Connection from"); n != 0 {
			t.Errorf("there were %d logins or connections behind the refused hop", n)
		}
	})
	t.Run("a node with another key behind a hop", func(t *testing.T) {
		w.fresh(t)
		since := w.now(t, w.web1)
		o := w.deploy(t, "web1", pinned("web1", otherKey, "Port=2201", "ProxyJump=gw:2222"))
		o.want(t, "web1", verdict.HostKeyRefused, "a different key than the pinned one")
		if n := w.authRequests(t, w.web1, since); n != 0 {
			t.Errorf("sshd saw %d login requests, want none", n)
		}
	})
	t.Run("the node's own address", func(t *testing.T) {
		w.fresh(t)
		for _, jump := range []string{"web1", "deploy@web1:22", "gw:2222,web1"} {
			o := w.deploy(t, "web1", options("web1", "Port=2201", "ProxyJump="+jump))
			o.refused(t, "DEPLOY_SSH_NODES nodes.web1.options", "the node's own host", "HostName=web1")
		}
		// The remedy works: the jump goes to another sshd of the same machine.
		port := w.ownSSHD(t, w.web1, "")
		o := w.deploy(t, "web1", `{"nodes": {"web1": {"host": "web1-node", "options": ["HostName=web1", "Port=2201", "ProxyJump=web1:`+fmt.Sprint(port)+`"]}}}`)
		o.want(t, "web1", verdict.Unchanged)
	})
	t.Run("a hop that asks for a password", func(t *testing.T) {
		w.fresh(t)
		port := w.ownSSHD(t, w.gw, "AuthenticationMethods password\n")
		o := w.deploy(t, "web1", options("web1", "Port=2201", fmt.Sprintf("ProxyJump=gw:%d", port)))
		o.want(t, "web1", verdict.LoginRefused, "root@gw: Permission denied (password)")
	})
	t.Run("a hop that never speaks", func(t *testing.T) {
		w.fresh(t)
		o := w.deploy(t, "web1", options("web1", "Port=2201", fmt.Sprintf("ProxyJump=gw:%d", w.silent(t, w.gw))), "--connect-timeout 2s")
		o.want(t, "web1", verdict.Unreachable, "timed out")
	})
	t.Run("a hop that freezes", func(t *testing.T) {
		w.fresh(t)
		// The node's answer never comes, and the hop is frozen meanwhile.
		port := w.ownSSHD(t, w.web1, "ForceCommand touch /run/asked; sleep 100\n")
		frozen := make(chan error, 1)
		go func() {
			err := waitFor(t.Context(), w.web1, "[ -e /run/asked ]")
			if err == nil {
				err = w.gw.Unplug(t.Context())
			}
			frozen <- err
		}()
		o := w.deploy(t, "web1", options("web1", fmt.Sprintf("Port=%d", port), "ProxyJump=gw:2222"), "--keepalive-timeout 10s --reconnect-timeout 5s")
		if err := <-frozen; err != nil {
			t.Error(err)
		}
		if err := w.gw.Plug(t.Context()); err != nil {
			t.Fatal(err)
		}
		o.want(t, "web1", verdict.Unreachable)
		if reason := o.results["web1"].Reason; strings.Contains(reason.Whole(), "no answer within") {
			t.Errorf("the command's own limit ended it, not the keepalive: %s", reason.Whole())
		}
		w.sh(t, w.web1, "rm -f /run/asked")
	})
}

// authorize gives the deployer's public key to the hops too.
func (w *identities) authorize(t *testing.T) {
	t.Helper()
	w.write(t, w.gw, "/root/.ssh/authorized_keys", w.rig.DeployerKey+"\n", 0o600)
}

// silent returns a port that takes connections and never speaks: a stopped sshd's.
func (w *identities) silent(t *testing.T, h *rig.Host) int {
	t.Helper()
	port := w.ownSSHD(t, h, "")
	w.sh(t, h, fmt.Sprintf("kill -STOP $(cat /root/sshd-%d.pid)", port))
	return port
}

// After a lost connection, the program does not log in to a host with another key.
func reconnectToAnotherKey(t *testing.T, w *identities) {
	relay, err := w.rig.Relay(t.Context(), w.web1, 2201, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	var since string
	cut := make(chan error, 1)
	w.sh(t, w.web1, "rm -rf /run/deploy-ssh; cd /etc/ssh && cp ssh_host_ed25519_key kept && rm -f other* && ssh-keygen -q -t ed25519 -N '' -f other")
	go func() {
		ctx := t.Context()
		err := waitFor(ctx, w.web1, "grep -qs 'takes its time: 2' /run/deploy-ssh/*/*.log")
		if err == nil {
			relay.Cut(true)
			since, err = w.web1.Sh(ctx, "date +%s.%N; cd /etc/ssh && cp other ssh_host_ed25519_key && systemctl restart ssh")
		}
		if err == nil {
			err = relay.Restore(ctx)
		}
		cut <- err
	}()
	o := w.deploy(t, "slow", pinned("web1", w.key1, "HostName=127.0.0.1", fmt.Sprintf("Port=%d", relay.Port)), "--reconnect-timeout 15s --confirm-timeout 0")
	if err := <-cut; err != nil {
		t.Fatal(err)
	}
	o.want(t, "web1", verdict.Unknown, "a different key than the pinned one")
	since = strings.TrimSpace(since)
	if n := w.authRequests(t, w.web1, since); n != 0 {
		t.Errorf("sshd saw %d login requests, want none", n)
	}
	if n := w.logged(t, w.web1, since, "Connection from"); n == 0 {
		t.Error("no new connection was tried")
	}
	w.sh(t, w.web1, "cd /etc/ssh && cp kept ssh_host_ed25519_key && systemctl restart ssh; await 'flock -n /run/nixos/switch-to-configuration.lock true'")
}

// The user's own ssh masters, commands and terminals don't disturb a deploy, and the
// masters stay alive.
func usersMaster(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.write(t, d, "/root/.ssh/included", "Host web1\n    Port 2201\n", 0o600)
	for i, tt := range []struct{ name, lines string }{
		{"auto", "ControlMaster auto"},
		{"yes", "ControlMaster yes"},
		{"autoask", "ControlMaster autoask"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.sh(t, d, "rm -f "+stateKeys)
			w.write(t, d, "/root/.ssh/config", `Include /root/.ssh/included
Host *
    `+tt.lines+`
    ControlPath /root/cm
    ControlPersist 10m
    PermitLocalCommand yes
    LocalCommand echo hello; echo hello >&2
    RequestTTY force
    RemoteCommand echo remote
    LogLevel `+[]string{"DEBUG3", "QUIET", "VERBOSE"}[i]+`
    StdinNull yes
    ForkAfterAuthentication yes
    SessionType none
Match exec "true"
    SendEnv LANG
`, 0o600)
			w.sh(t, d, "ssh -F none -fN -p 2201 -o ControlMaster=yes -o ControlPath=/root/cm -o StrictHostKeyChecking=accept-new -o BatchMode=yes web1 >/dev/null 2>&1 </dev/null")
			o := w.deploy(t, fresh(i+1), "", "--goal push")
			o.want(t, "web1", verdict.Staged)
			w.sh(t, d, "ssh -F none -o ControlPath=/root/cm -O check web1")
			if left := w.sh(t, d, "pgrep -af 'deploy-ssh[.]' ; true"); left != "" {
				t.Errorf("left running: %s", left)
			}
			w.sh(t, d, "ssh -F none -o ControlPath=/root/cm -O exit web1")
		})
	}
}

// waitFor waits until a condition of the shell holds on a host.
func waitFor(ctx context.Context, h *rig.Host, condition string) error {
	out, err := h.Run(ctx, rig.Cmd{Args: []string{"await", condition}})
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s: %s", h.Name, out.Stderr)
	}
	return err
}
