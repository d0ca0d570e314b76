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

// The jump host gw decides where the name "inside" leads.
const netFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      first = mkToplevel { name = "first"; };
      web1 = toplevel: { name = "web1"; host = "inside"; optional = true; ssh.options = [ "ProxyJump=gw" ]; inherit toplevel; };
      slow = name: [ (web1 (mkToplevel { inherit name; faults.activateSeconds = 2; })) ];
    in {
      inherit first;
      one = [ (web1 first) ];
      two = [ (web1 first) { name = "web2"; toplevel = first; } ];
      gateway = [ (web1 first) { name = "gw"; toplevel = first; } ];
      short = [ { name = "web1"; host = "short"; toplevel = first; } ];
      roaming = [ { name = "web1"; host = "web2"; fallbackHosts = [ "nowhere.invalid" ]; optional = true; toplevel = first; } ];
      big = [ (web1 (mkToplevel { name = "big"; payload.incompressible = 400000; })) ];
      confirm = slow "confirm";
      reconnect = slow "reconnect";
      clone = [ (web1 (mkToplevel { name = "clone"; payload.incompressible = 400001; }) // { secrets.s.command = [ "echo" "hunter2" ]; }) ];
    };
}
`

// netWorld is a rig whose jump host belongs to the attacker.
type netWorld struct{ *identities }

func TestAttacksOnTheWay(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22), {Name: "gw", SSHPort: 22}}}, netFlake)
	w := netWorld{&identities{rig: r, web1: r.Host("web1"), web2: r.Host("web2"), gw: r.Host("gw"), sshd: 4000}}
	for _, tt := range []struct {
		name string
		test func(*testing.T)
	}{
		{"first login", w.firstLogin},
		{"a pinned node's machine", w.pinnedMachine},
		{"a pinned jump host", w.pinnedJump},
		{"DNS completes a pinned jump host", w.completedJump},
		{"DNS chooses another name", w.canonicalName},
		{"the user's KnownHostsCommand", w.knownHostsCommand},
		{"a jump host that ssh -G doesn't name", w.hiddenJump},
		{"known hosts that others can write to", w.exposedFile},
		{"the user's own known hosts", w.usersFiles},
		{"banner", w.banner},
		{"another key and silence", w.keyAndSilence},
		{"bytes", w.bytes},
		{"confirming login", w.confirmingLogin},
		{"reconnect", w.reconnect},
		{"a clone on later connections", w.clone}, // it reboots web1
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			w.sh(t, w.gw, leadInside(w.web1))
			tt.test(t)
		})
	}
}

func leadInside(to *rig.Host) string { return "echo " + to.Addr + " inside >/etc/hosts" }

// noLogin returns a check that a host was contacted from now on, and got no request for a login.
func (w netWorld) noLogin(t *testing.T, h *rig.Host) func() {
	since := w.now(t, h)
	return func() {
		t.Helper()
		if met, asked := w.logged(t, h, since, "Connection from"), w.authRequests(t, h, since); met == 0 || asked > 0 {
			t.Errorf("%s saw %d connections and %d login requests", h.Name, met, asked)
		}
	}
}

// duringSwitch runs a script on the jump host while web1 activates a system. The result waits for it.
func (w netWorld) duringSwitch(t *testing.T, script string) func() {
	w.sh(t, w.web1, "rm -f /run/deploy-ssh/*/test.log")
	done := make(chan error, 1)
	go func() {
		err := waitFor(t.Context(), w.web1, "grep -qs 'takes its time' /run/deploy-ssh/*/test.log")
		if err == nil {
			_, err = w.gw.Sh(t.Context(), script)
		}
		done <- err
	}()
	return func() {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func (w netWorld) firstLogin(t *testing.T) {
	defer w.noLogin(t, w.web2)()
	for _, to := range []*rig.Host{w.web2, w.gw} {
		w.sh(t, w.gw, leadInside(to))
		w.deploy(t, "one", pinned("web1", w.web1.HostKey, "ProxyJump=gw")).want(t, "web1", verdict.HostKeyRefused, "a different key than the pinned one")
	}
}

func (w netWorld) pinnedMachine(t *testing.T) {
	w.sh(t, w.gw, leadInside(w.web2))
	check := w.noLogin(t, w.web2)
	for _, flags := range []string{"--canary 1", "--on web1"} {
		w.deploy(t, "two", pinned("web2", w.web2.HostKey, "Port=22"), flags).want(t, "web1", verdict.WrongHost, "pinned for node web2")
	}
	check()
	if strings.Contains(w.sh(t, w.rig.Deployer, "cat "+stateKeys), w.web2.HostKey) {
		t.Error("web2's key was saved for web1")
	}
	// The pin has another type than the key that web2 shows.
	key := w.sh(t, w.web2, "cd /etc/ssh; rm -f ssh_host_ecdsa_key*; ssh-keygen -q -t ecdsa -N '' -f ssh_host_ecdsa_key; cat ssh_host_ecdsa_key.pub")
	settings := pinned("web2", strings.TrimSpace(key), "Port=22")
	w.deploy(t, "two", settings, "--on web1").want(t, "web1", verdict.WrongHost, "pinned for node web2")
	w.fresh(t)
	w.sh(t, w.gw, leadInside(w.web1))
	w.deploy(t, "two", settings, "--on web1").want(t, "web1", verdict.Unchanged)
}

// The pin of a node that is not selected holds for the jump host.
func (w netWorld) pinnedJump(t *testing.T) {
	check := w.noLogin(t, w.gw)
	w.deploy(t, "gateway", pinned("gw", w.web2.HostKey, "Port=22"), "--on web1").want(t, "web1", verdict.HostKeyRefused, "the jump host gw shows a different key than the pinned one")
	w.write(t, w.rig.Deployer, "/root/client.conf", "Match exec \"printenv SSH_WITNESS_LOGIN\"\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n", 0o600)
	w.deploy(t, "gateway", pinned("gw", w.web2.HostKey, "Port=22"), "--on web1 -F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "the jump host gw shows a different key than the pinned one")
	check()
	w.deploy(t, "gateway", pinned("gw", w.gw.HostKey, "Port=22"), "--on web1").want(t, "web1", verdict.Unchanged)
}

// DNS can complete the name of the pinned node, also if it has no say in that of the jump host.
func (w netWorld) completedJump(t *testing.T) {
	w.sh(t, w.rig.Deployer, "cp /etc/hosts /root/hosts; echo "+w.gw.Addr+" gw.lan gw.lan. >>/etc/hosts; echo "+w.gw.Addr+" gw.lan.lan gw.lan.lan. >>/etc/hosts")
	defer w.sh(t, w.rig.Deployer, "cat /root/hosts >/etc/hosts")
	w.write(t, w.rig.Deployer, "/root/.ssh/config", "CanonicalizeHostname yes\nCanonicalDomains lan\n", 0o600)
	settings := func(jump, key string) string {
		return fmt.Sprintf(`{"nodes": {"web1": {"options": ["ProxyJump=%s"]}, "gw": {"host": "gw.lan", "hostKey": %q}}}`, jump, key)
	}
	check := w.noLogin(t, w.gw)
	for _, jump := range []string{"gw.lan.", "gw"} {
		w.deploy(t, "gateway", settings(jump, w.web2.HostKey), "--on web1").want(t, "web1", verdict.HostKeyRefused, "shows a different key than the pinned one")
	}
	check()
	for _, jump := range []string{"gw.lan.", "gw"} {
		w.deploy(t, "gateway", settings(jump, w.gw.HostKey), "--on web1").want(t, "web1", verdict.Unchanged)
	}
	// The node is another machine, at a port that only its full name has.
	w.write(t, w.rig.Deployer, "/root/.ssh/config", "CanonicalizeHostname yes\nCanonicalDomains lan\nHost gw.lan.lan\nPort 2222\n", 0o600)
	w.deploy(t, "gateway", settings("gw.lan:22", w.web2.HostKey), "--on web1").want(t, "web1", verdict.Unchanged)
}

// Whoever answers DNS chooses among the CanonicalDomains, and the name without one.
func (w netWorld) canonicalName(t *testing.T) {
	w.sh(t, w.rig.Deployer, "cp /etc/hosts /root/hosts")
	defer w.sh(t, w.rig.Deployer, "cat /root/hosts >/etc/hosts")
	answer := func(name string, h *rig.Host) {
		w.sh(t, w.rig.Deployer, "{ cat /root/hosts; echo "+h.Addr+" "+name+"; } >/etc/hosts")
	}
	const domains = "CanonicalizeHostname yes\nCanonicalDomains a.test b.test\n"
	answer("short.a.test short.a.test.", w.web1)
	w.write(t, w.rig.Deployer, "/root/.ssh/config", domains+"Host *.a.test\nStrictHostKeyChecking yes\n", 0o600)
	w.deploy(t, "short", "").want(t, "web1", verdict.HostKeyRefused, "only known keys are accepted")
	w.write(t, w.rig.Deployer, "/root/.ssh/config", domains, 0o600)
	w.deploy(t, "short", "").want(t, "web1", verdict.Unchanged)
	w.write(t, w.rig.Deployer, "/root/.ssh/config", domains+"CanonicalizePermittedCNAMEs *.a.test:*.cloud.test\n", 0o600)
	w.deploy(t, "short", "").want(t, "web1", verdict.Unchanged) // although DNS doesn't know the other names
	w.write(t, w.rig.Deployer, "/root/.ssh/config", domains, 0o600)
	answer("short.b.test short.b.test.", w.web1)
	w.deploy(t, "short", "").want(t, "web1", verdict.Unchanged)
	defer w.noLogin(t, w.web2)()
	for _, names := range []string{"short.b.test short.b.test.", "short"} {
		answer(names, w.web2)
		w.deploy(t, "short", "").want(t, "web1", verdict.HostKeyRefused, "a different key than the one saved for short.a.test", "DNS has chosen the name "+strings.Fields(names)[0]+" ")
	}
}

// A refusal because of the user's command says so, also if the key is saved.
func (w netWorld) knownHostsCommand(t *testing.T) {
	names := func(line string) {
		w.write(t, w.rig.Deployer, "/root/.ssh/config", "Host inside\nKnownHostsCommand /bin/echo "+line+"\n", 0o600)
	}
	names("inside " + w.web2.HostKey)
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "a different key than your KnownHostsCommand names", " (KnownHostsCommand)")
	names("inside " + w.web1.HostKey)
	w.deploy(t, "one", "").want(t, "web1", verdict.Unchanged)
	w.sh(t, w.rig.Deployer, "echo inside "+w.web1.HostKey+" >>/root/.ssh/known_hosts")
	names("@revoked inside " + w.web1.HostKey)
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "marked as revoked", " (KnownHostsCommand)")
}

func (w netWorld) hiddenJump(t *testing.T) {
	configure := func(text string) { w.write(t, w.rig.Deployer, "/root/.ssh/config", text, 0o600) }
	check := w.noLogin(t, w.gw)
	// Only the connection has this variable, as if the network changed after the questions.
	configure("Match originalhost short exec \"printenv SSH_WITNESS_LOGIN\"\nProxyJump gw\n")
	w.deploy(t, "short", "").want(t, "web1", verdict.HostKeyRefused, "ssh has chosen the jump host gw, which it didn't name")
	w.sh(t, w.rig.Deployer, "{ echo StrictHostKeyChecking accept-new; cat /root/.ssh/config; } >/root/client.conf")
	w.deploy(t, "short", "", "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "which it didn't name")
	configure("Host short\nHostName inside\nHostKeyAlias gw\nProxyJump %k\n")
	w.sh(t, w.rig.Deployer, "echo gw "+w.web2.HostKey+" >/root/.ssh/known_hosts")
	w.deploy(t, "short", "").want(t, "web1", verdict.HostKeyRefused, "the jump host gw shows a different key than the saved one")
	check()
}

// Such a file adds no key to a saved one, but keeps a host from being a first contact.
func (w netWorld) exposedFile(t *testing.T) {
	plant := func(h *rig.Host) {
		w.sh(t, w.rig.Deployer, "cd /root/.ssh; echo inside "+h.HostKey+" >known_hosts; chmod 666 known_hosts")
	}
	w.deploy(t, "one", "").want(t, "web1", verdict.Unchanged)
	defer w.noLogin(t, w.web2)()
	w.sh(t, w.gw, leadInside(w.web2))
	plant(w.web2)
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one", "others can write to /root/.ssh/known_hosts")
	w.fresh(t)
	plant(w.web1)
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one")
}

// What the user's ssh knows counts wherever it keeps that, but adds no key to one that we have saved.
func (w netWorld) usersFiles(t *testing.T) {
	d := w.rig.Deployer
	configure := func(text string) { w.write(t, d, "/root/.ssh/config", text, 0o600) }
	w.deploy(t, "one", "").want(t, "web1", verdict.Unchanged)
	check := w.noLogin(t, w.web2)
	w.sh(t, w.gw, leadInside(w.web2))
	w.sh(t, d, "echo inside "+w.web2.HostKey+" >/root/.ssh/known_hosts") // as an ssh with accept-new does
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one", "your ssh has saved that key in /root/.ssh/known_hosts")
	configure("Host inside\nStrictHostKeyChecking yes\n")
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one", "ssh-keygen -f '"+stateKeys+"'")
	w.sh(t, w.gw, leadInside(w.web1))
	w.deploy(t, "one", "").want(t, "web1", verdict.HostKeyRefused, "ssh-keygen -f '/root/.ssh/known_hosts'")
	w.sh(t, w.gw, leadInside(w.web2))

	// The name of the file depends on the alias, the port and the jump host, which only the node's options set.
	w.fresh(t)
	configure("UserKnownHostsFile ~/.ssh/k_%k_%C\n")
	file := strings.TrimSpace(w.sh(t, d, "ssh -G -o HostKeyAlias=al -J gw root@inside | sed -n 's/^userknownhostsfile //p'"))
	w.write(t, d, file, "al "+w.web1.HostKey+"\n", 0o600)
	w.deploy(t, "one", options("web1", "ProxyJump=gw", "HostKeyAlias=al")).want(t, "web1", verdict.HostKeyRefused, file)

	// Only a relative Include of the system's makes ssh strict.
	w.fresh(t)
	w.sh(t, d, "cd /etc/ssh; touch ssh_config; cp ssh_config /root/system; printf 'Host inside\\nStrictHostKeyChecking yes\\n' >strict; sed -i '1i Include strict' ssh_config")
	o := w.deploy(t, "one", "")
	w.sh(t, d, "cp /root/system /etc/ssh/ssh_config")
	o.want(t, "web1", verdict.HostKeyRefused, "only known keys are accepted")

	// ssh reads the user's file whatever $HOME is.
	configure("Host inside\nStrictHostKeyChecking yes\n")
	if o := w.program(t, "HOME=/var/tmp", "exec .#one -- true"); !strings.Contains(o.Stdout+o.Stderr, "only known keys are accepted") {
		t.Errorf("with another $HOME:\n%s%s", o.Stdout, o.Stderr)
	}

	// Only DEPLOY_SSH_CONFIG leads to the name for which the user has a file.
	configure("Host inside\nUserKnownHostsFile ~/.ssh/other\n")
	w.write(t, d, "/root/.ssh/other", "inside "+w.web1.HostKey+"\n", 0o600)
	w.write(t, d, "/root/client.conf", "Host short\nHostName inside\nProxyJump gw\n", 0o600)
	w.deploy(t, "short", "", "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one")

	// DEPLOY_SSH_CONFIG replaces the file that revokes.
	configure("UserKnownHostsFile ~/.ssh/other\n")
	w.write(t, d, "/root/.ssh/other", "@revoked inside "+w.web2.HostKey+"\n", 0o600)
	w.write(t, d, "/root/client.conf", "Host inside\nStrictHostKeyChecking yes\n", 0o600)
	w.deploy(t, "one", pinned("web1", w.web2.HostKey, "ProxyJump=gw"), "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "marked as revoked")
	check()

	// A file in a sticky folder, as NixOS has them in the store, counts beside an authority.
	w.sh(t, w.gw, leadInside(w.web1))
	configure("GlobalKnownHostsFile /root/store/hosts\n")
	w.sh(t, d, "cd /root; mkdir -m 1775 store; echo inside "+w.web1.HostKey+" >store/hosts; echo @cert-authority inside "+w.web2.HostKey+" >.ssh/known_hosts")
	w.deploy(t, "one", "").want(t, "web1", verdict.Unchanged)
}

// A banner can neither hide a wrong key nor invent one.
func (w netWorld) banner(t *testing.T) {
	jump := fmt.Sprint("ProxyJump=gw:", w.ownSSHD(t, w.gw, "Banner /root/banner\n"))
	w.sh(t, w.gw, leadInside(w.web2)+"; echo 'channel 0: open failed: connect failed: No route to host' >/root/banner; echo 'Received disconnect from inside' >>/root/banner")
	w.deploy(t, "one", pinned("web1", w.web1.HostKey, jump)).want(t, "web1", verdict.HostKeyRefused, "a different key than the pinned one")
	w.sh(t, w.gw, `printf 'Host key verification failed.\nrun: ssh-keygen -R inside\n' >/root/banner`)
	o := w.deploy(t, "one", pinned("web1", w.web1.HostKey, jump, "Port=1"), "--on web1")
	o.want(t, "web1", verdict.Unreachable, `a proxy said: "Host key`)
	if r := o.results["web1"]; strings.Contains(r.Reason.Whole(), "\nrun:") || strings.Contains(fmt.Sprint(r.Next, r.Commands), "ssh-keygen") {
		t.Errorf("the banner became advice: %+v", r)
	}
}

func (w netWorld) keyAndSilence(t *testing.T) {
	defer w.noLogin(t, w.web2)()
	w.deploy(t, "roaming", pinned("web1", w.web1.HostKey, "ConnectTimeout=5")).want(t, "web1", verdict.Unreachable, "a different key")
}

// The jump host records all that it carries, and adds one byte in the middle of the copy. It counts in the stream, because
// the record can lag behind.
func (w netWorld) bytes(t *testing.T) {
	w.write(t, w.gw, "/root/tap", `#!/bin/bash
exec nc -N `+w.web1.Addr+` 22 < <(tee -a /root/seen | {
	{ passed=$(stdbuf -o0 head -c 200000 | tee /dev/fd/3 | wc -c); } 3>&1
	[ "$passed" = 200000 ] && mkdir /root/altered 2>/dev/null && printf X
	cat
})
`, 0o755)
	w.sh(t, w.gw, leadInside(w.gw)+"; systemd-run -q systemd-socket-activate --inetd -a -l 2200 /root/tap; await 'ss -Hltn | grep :2200'")
	o := w.deploy(t, "big", pinned("web1", w.web1.HostKey, "ProxyJump=gw", "Port=2200"), "--on web1 --goal push --keepalive-timeout 6s")
	o.want(t, "web1", verdict.Staged)
	o.noted(t, "web1", "reconnected")
	w.sh(t, w.gw, "test -d /root/altered")
	w.sh(t, w.gw, "grep -q SSH-2.0 /root/seen && ! grep -q /nix/store /root/seen")
	w.sh(t, w.web1, "nix-store --verify-path $(nix-store -qR "+o.results["web1"].Toplevel+")")
}

// Even a machine with the node's own key confirms nothing.
func (w netWorld) confirmingLogin(t *testing.T) {
	defer w.duringSwitch(t, leadInside(w.web2))()
	o := w.deploy(t, "confirm", pinned("web1", w.web1.HostKey+"\n"+w.web2.HostKey, "ProxyJump=gw"), "--on web1 --confirm-timeout 2s")
	o.want(t, "web1", verdict.NoLogin, "after the rollback", "reached another machine")
}

// The key that this very run has saved holds for its next connection. Then the jump host calls the host offline.
func (w netWorld) reconnect(t *testing.T) {
	defer w.noLogin(t, w.web2)()
	wait := w.duringSwitch(t, leadInside(w.web2)+`; kill $(ss -Htnp dst `+w.web1.Addr+` | grep -oP 'pid=\K\d+') || :`)
	w.deploy(t, "reconnect", "", "--on web1 --confirm-timeout 0 --reconnect-timeout 3s").want(t, "web1", verdict.Unknown)
	wait()
	w.sh(t, w.gw, leadInside(w.web1))
	w.deploy(t, "reconnect", "", "--goal push").want(t, "web1", verdict.Staged) // which finishes nothing
	w.sh(t, w.gw, "echo 192.0.2.1 inside >/etc/hosts; ip route add unreachable 192.0.2.1")
	o := w.deploy(t, "reconnect", "")
	o.want(t, "web1", verdict.Unreachable)
	o.noted(t, "web1", "may have cut it off")
	w.deploy(t, "reconnect", "", "--report /root/elsewhere").want(t, "web1", verdict.Unreachable)
	for _, args := range []string{"exec .#reconnect -- true", "facts .#reconnect"} {
		if o := w.program(t, "", args); o.Code == 0 {
			t.Errorf("%s skips the host:\n%s", args, o.Stderr)
		}
	}
	w.deploy(t, "reconnect", "", "--skip-offline").want(t, "web1", verdict.Skipped)
}

// The first connection of a run leads to web1, and all others to web2, which the pin allows, too.
func (w netWorld) clone(t *testing.T) {
	breakStream(t, w.identities) // nix copy makes a second connection
	w.write(t, w.rig.Deployer, "/root/lead", fmt.Sprintf("#!/bin/sh\nmkdir /root/led 2>/dev/null && exec nc %s 22\nexec nc %s 22\n", w.web1.Addr, w.web2.Addr), 0o755)
	settings := pinned("web1", w.web1.HostKey+"\n"+w.web2.HostKey, "ProxyCommand=/root/lead")
	o := w.deploy(t, "clone", settings, "--on web1 --goal push")
	o.want(t, "web1", verdict.WrongHost, "at the first probe")
	w.sh(t, w.web2, "test ! -e "+o.results["web1"].Toplevel)

	w.sh(t, w.rig.Deployer, "rmdir /root/led")
	w.sh(t, w.web1, "rm -f /nix/var/deploy-ssh-hold") // the lock of an earlier run would cost a second probe
	o = w.deploy(t, "clone", settings, "--on web1 --goal boot --compress none --reboot --reboot-timeout 6s -vv")
	o.want(t, "web1", verdict.Unknown, "another machine answered")
	if n := strings.Count(o.Stderr, "salt='"); n != 1 {
		t.Errorf("%d scripts had the digests of the secrets, want only the first probe", n)
	}
}
