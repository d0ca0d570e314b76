package scenario_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

func TestSavedKeys(t *testing.T) {
	tooltest.Slow(t)
	testIdentity(t, []identityTest{
		{"SavedKeys", savedKeys},
		{"SavedPlaces", savedPlaces},
		{"OwnKnownHosts", ownKnownHosts},
		{"ChangedKeys", changedKeys},
		{"ReadOnly", readOnly},
	})
}

// A first key is taken and saved, and another one later is refused with both named.
func savedKeys(t *testing.T, w *identities) {
	const saved = "/root/.ssh/deploy-ssh.known_hosts"
	key := `{"defaults": {"key": "/root/.ssh/id_ed25519"}, "nodes": {"web1": {"options": ["Port=2201", "HostKeyAlias=one"]}}}`
	o := w.deploy(t, "web1", key)
	o.want(t, "web1", verdict.Unchanged)
	if want := "trusted on first use, saved in " + saved; !strings.Contains(o.detail("web1"), want) {
		t.Errorf("the record says %q, want %q", o.detail("web1"), want)
	}
	o = w.deploy(t, "web1", key)
	if want := "as saved in " + saved; !strings.Contains(o.detail("web1"), want) {
		t.Errorf("the second record says %q, want %q", o.detail("web1"), want)
	}
	// The host is installed again, with another key.
	other := strings.Replace(key, `"Port=2201"`, fmt.Sprintf(`"Port=2202", "HostName=%s"`, w.web2.Addr), 1)
	since := w.now(t, w.web2)
	o = w.deploy(t, "web1", other)
	fingerprint := func(h *rig.Host) string {
		return strings.Fields(w.sh(t, h, "ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub"))[1]
	}
	o.want(t, "web1", verdict.HostKeyRefused,
		"expected: ED25519 "+fingerprint(w.web1)+" ("+saved+" line 1)", "shown:    ED25519 "+fingerprint(w.web2))
	if n := w.authRequests(t, w.web2, since); n != 0 {
		t.Errorf("sshd saw %d login requests, want none", n)
	}
}

// readOnlyDir makes a folder of the deployer read-only for the rest of the test.
func (w *identities) readOnlyDir(t *testing.T, dir string) {
	t.Helper()
	w.sh(t, w.rig.Deployer, fmt.Sprintf("mkdir -p %[1]s && mount --bind %[1]s %[1]s && mount -o remount,bind,ro %[1]s", dir))
	t.Cleanup(func() {
		if _, err := w.rig.Deployer.Sh(context.Background(), "umount -l "+dir); err != nil {
			t.Error(err)
		}
	})
}

// Where first keys are saved: beside the key, else in the state directory, else in a
// temporary folder, else in ssh's own file.
func savedPlaces(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.sh(t, d, "mkdir -p /root/ro && cp /root/.ssh/id_ed25519 /root/ro/")
	w.readOnlyDir(t, "/root/ro")
	const stateDir = "/root/.local/state"
	for _, tt := range []struct {
		name, key string
		readOnly  []string
		want      string
	}{
		{name: "a key in a folder that can't be written", key: "/root/ro/id_ed25519", want: stateKeys},
		{name: "no state directory", readOnly: []string{stateDir}, want: "/tmp/deploy-ssh-0/known_hosts"},
		{name: "nothing else can be written", readOnly: []string{stateDir, "/tmp"}, want: "/root/.ssh/known_hosts"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			w.write(t, d, "/root/settings.json", options("web1", "Port=2201"), 0o644)
			for _, dir := range tt.readOnly {
				w.readOnlyDir(t, dir)
			}
			o := w.program(t, `DEPLOY_SSH_KEY=`+tt.key+` DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#web1 -v")
			if want := "saved in " + tt.want; !strings.Contains(o.Stderr, want) || o.Code != 0 {
				t.Errorf("exit code %d, want 0 and %q:\n%s", o.Code, want, o.Stderr)
			}
			if saved := w.sh(t, d, "cat "+tt.want); !strings.Contains(saved, w.key1) {
				t.Errorf("%s does not have the key: %s", tt.want, saved)
			}
		})
	}
	t.Run("not even ssh's own", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/settings.json", options("web1", "Port=2201", "UserKnownHostsFile=/root/ro/known_hosts"), 0o644)
		o := w.program(t, `DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#web1")
		if want := "could not be saved in /root/ro/known_hosts"; !strings.Contains(o.Stderr, want) || o.Code != 0 {
			t.Errorf("exit code %d, want 0 and %q:\n%s", o.Code, want, o.Stderr)
		}
	})
}

// Keys in the user's own known_hosts count as well.
func ownKnownHosts(t *testing.T, w *identities) {
	d := w.rig.Deployer
	for _, tt := range []struct{ name, line, prepare string }{
		{"plain", "[web1]:2201 " + otherKey, ""},
		{"hashed", "[web1]:2201 " + otherKey, "ssh-keygen -q -H -f /root/.ssh/known_hosts; rm -f /root/.ssh/known_hosts.old; ! grep -q web1 /root/.ssh/known_hosts"},
		{"after garbage", "garbage\n\n# x\n[web1]:2201 " + otherKey, ""},
		{"in another file", "[web1]:2201 " + otherKey, "mv /root/.ssh/known_hosts /root/mine; echo 'UserKnownHostsFile /root/mine' >/root/.ssh/config"},
		{"an authority", "@cert-authority *:2201,*]:2201 " + otherKey, ""},
		{"a pattern", "*]:2201 " + otherKey, ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			w.write(t, d, "/root/.ssh/known_hosts", tt.line+"\n", 0o600)
			if tt.prepare != "" {
				w.sh(t, d, tt.prepare)
			}
			since := w.now(t, w.web1)
			o := w.deploy(t, "web1", options("web1", "Port=2201"))
			o.want(t, "web1", verdict.HostKeyRefused, "shown:    ED25519 ")
			if n := w.authRequests(t, w.web1, since); n != 0 {
				t.Errorf("sshd saw %d login requests, want none", n)
			}
			if removes := strings.Contains(o.results["web1"].Reason.Whole(), "remove the old key"); removes == strings.Contains(tt.line, "*") {
				t.Errorf("only a line of this host alone may be removed:\n%s", o.results["web1"].Reason.Whole())
			}
		})
	}
	t.Run("the right one", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/known_hosts", "[web1]:2201 "+w.key1+"\n", 0o600)
		o := w.deploy(t, "web1", options("web1", "Port=2201"))
		o.want(t, "web1", verdict.Unchanged)
		if got, want := o.detail("web1"), "connected, host key as saved in /root/.ssh/known_hosts"; got != want {
			t.Errorf("the record says %q, want %q", got, want)
		}
	})
	t.Run("a configuration that ssh can't read, and another one given", func(t *testing.T) {
		w.fresh(t)
		w.write(t, d, "/root/.ssh/config", "Nonsense yes\n", 0o600)
		w.write(t, d, "/root/client.conf", "Port 2201\n", 0o600)
		w.deploy(t, "web1", "", "-F /root/client.conf").want(t, "web1", verdict.Unchanged)

		w.write(t, d, "/root/revoked", "@revoked * "+w.key1+"\n", 0o600)
		w.write(t, d, "/root/.ssh/config", "Nonsense yes\nGlobalKnownHostsFile ~root/revoked\n", 0o600)
		w.deploy(t, "web1", "", "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "/root/revoked line 1")

		w.sh(t, d, "chmod 666 /root/.ssh/config")
		o := w.deploy(t, "web1", "", "-F /root/client.conf")
		o.want(t, "web1", verdict.Unchanged)
		has(t, strings.Join(o.results["web1"].Notes.Whole(), "\n"), "ssh can't read one of its own configurations", "Bad owner or permissions")

		w.sh(t, d, "echo 'GlobalKnownHostsFile /root/revoked' >/etc/ssh/ssh_config.d/revoked.conf")
		defer w.sh(t, d, "rm /etc/ssh/ssh_config.d/revoked.conf")
		w.deploy(t, "web1", "", "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "/root/revoked line 1")

		w.sh(t, d, "chmod 600 /root/.ssh/config; echo Ciphers nosuch >/etc/ssh/ssh_config.d/revoked.conf")
		w.deploy(t, "web1", "", "-F /root/client.conf").want(t, "web1", verdict.HostKeyRefused, "/root/revoked line 1")
	})
	t.Run("a configuration from a pipe", func(t *testing.T) {
		has(t, w.sh(t, d, "cd "+rigworld.Flake+"; ! echo StrictHostKeyChecking yes | deploy-ssh plan .#web1 -F /dev/stdin 2>&1"), "/dev/stdin is not a regular file")
	})
	t.Run("a revoked one", func(t *testing.T) {
		// It is saved as a good one elsewhere.
		w.fresh(t)
		w.deploy(t, "web1", options("web1", "Port=2201")).want(t, "web1", verdict.Unchanged)
		w.write(t, d, "/root/.ssh/known_hosts", "@revoked * "+w.key1+"\n", 0o600)
		since := w.now(t, w.web1)
		o := w.deploy(t, "web1", options("web1", "Port=2201"))
		o.want(t, "web1", verdict.HostKeyRefused, "marked as revoked", "/root/.ssh/known_hosts line 1")
		if n := w.authRequests(t, w.web1, since); n != 0 {
			t.Errorf("sshd saw %d login requests, want none", n)
		}
	})
}

// installAgain gives the host a new key at a port of [identities.ownSSHD], and returns it.
func (w *identities) installAgain(t *testing.T, h *rig.Host, port int) string {
	t.Helper()
	return strings.TrimSpace(w.sh(t, h, fmt.Sprintf(`
		rm -f /root/again*
		ssh-keygen -q -t ed25519 -N '' -f /root/again
		[ ! -s /root/sshd-%[1]d.pid ] || kill -HUP "$(cat /root/sshd-%[1]d.pid)"
		key=$(cut -d' ' -f1,2 /root/again.pub)
		[ %[1]d = 0 ] || await "ssh-keyscan -p %[1]d 127.0.0.1 | grep -F '$key'" || exit
		echo "$key"`, port)))
}

// A key that was trusted once is refused when it changes, wherever it is saved and whatever
// the environment is now. Following the advice once, to the letter, is enough.
func changedKeys(t *testing.T, w *identities) {
	const (
		own      = "/root/.ssh/known_hosts"
		global   = "/etc/ssh/ssh_known_hosts"
		tempKeys = "/tmp/deploy-ssh-0/known_hosts"
	)
	d := w.rig.Deployer
	w.installAgain(t, w.web1, 0)
	w.installAgain(t, w.gw, 0)
	port, hop := w.ownSSHD(t, w.web1, "HostKey /root/again\n"), w.ownSSHD(t, w.gw, "HostKey /root/again\n")
	t.Cleanup(func() { _, _ = d.Sh(context.Background(), "rm -f "+global+"*") })
	for _, tt := range []struct {
		name string
		// saved are the files that have the old key. Without any, a run saves it.
		saved   []string
		prepare string // done with each of them, as $1
		// first and now are the environment of the run that knows the key, and of the
		// one that meets another.
		first, now string
		hop        bool // the jump host's key changes
	}{
		{name: "another TMPDIR", first: "TMPDIR=/root/a", now: "TMPDIR=/root/b"},
		{name: "another key file", first: "DEPLOY_SSH_KEY=/root/.ssh/id_ed25519"},
		{name: "everybody's file", saved: []string{global}},
		{name: "a temporary file from before", saved: []string{tempKeys}, now: "TMPDIR=/root/b"},
		{name: "two files, hashed", saved: []string{own, stateKeys}, prepare: `ssh-keygen -q -H -f "$1"; rm "$1.old"; ! grep -q web1 "$1"`},
		{name: "after a revoked key", saved: []string{own}, prepare: `mkdir -p -m 700 ` + filepath.Dir(stateKeys) + `; echo "@revoked * ` + otherKey + `" >` + stateKeys},
		{name: "a jump host, two files", saved: []string{own, stateKeys}, hop: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			w.sh(t, d, "rm -f "+global+"*; mkdir -p /root/a /root/b")
			host, at, name := w.web1, port, fmt.Sprintf("[web1]:%d", port)
			settings := options("web1", fmt.Sprintf("Port=%d", port))
			if tt.hop {
				host, at, name = w.gw, hop, fmt.Sprintf("[gw]:%d", hop)
				settings = pinned("web1", w.key1, "Port=2201", fmt.Sprintf("ProxyJump=gw:%d", hop))
			}
			key := w.installAgain(t, host, at)
			for _, file := range tt.saved {
				w.sh(t, d, "mkdir -p -m 700 "+filepath.Dir(file))
				w.write(t, d, file, name+" "+key+"\n", 0o600)
				w.sh(t, d, "set -- "+file+"; "+tt.prepare)
			}
			w.write(t, d, "/root/settings.json", settings, 0o644)
			deploy := func(env string) outcome {
				return w.program(t, env+` DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#web1 --json --settle-time 0s").read(t)
			}
			deploy(tt.first).want(t, "web1", verdict.Unchanged)

			w.installAgain(t, host, at)
			before := strings.Count(w.sshdLog(t, host, at), "userauth-request")
			o := deploy(tt.now)
			o.want(t, "web1", verdict.HostKeyRefused, "a different key than the saved one", "shown:    ED25519 ")
			if n := strings.Count(w.sshdLog(t, host, at), "userauth-request") - before; n != 0 {
				t.Errorf("sshd saw %d login requests, want none", n)
			}
			for _, file := range tt.saved {
				if file == tempKeys {
					file = stateKeys // its keys have moved
				}
				if !strings.Contains(o.results["web1"].Reason.Whole(), "("+file+" line ") {
					t.Errorf("%s is not named", file)
				}
			}
			_, advice, _ := strings.Cut(o.results["web1"].Reason.Whole(), "run again:\n")
			advice, _, _ = strings.Cut(advice, "\nHost key verification failed")
			t.Log(o.results["web1"].Reason)
			w.sh(t, d, "set -e\n"+advice)
			deploy(tt.now).want(t, "web1", verdict.Unchanged)
		})
	}
}

// On a deployer with few writable places the program works, or says what it lacks.
func readOnly(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.sh(t, d, "mkdir -p /root/full && mount -t tmpfs -o size=16k tmpfs /root/full")
	defer w.sh(t, d, "umount -l /root/full")
	w.write(t, d, "/root/settings.json", options("web1", "Port=2201"), 0o644)
	deploy := func(env string) outcome {
		return w.program(t, env+` DEPLOY_SSH_NODES="$(cat /root/settings.json)"`, ".#web1 -v")
	}
	for _, tt := range []struct {
		name, env string
		readOnly  []string
	}{
		{name: "TMPDIR is full", env: "TMPDIR=/root/full"},
		{name: "TMPDIR is gone", env: "TMPDIR=/root/gone"},
		{name: "/tmp", readOnly: []string{"/tmp"}},
		{name: "/tmp and the runtime directory", env: "XDG_RUNTIME_DIR=/root/ro", readOnly: []string{"/tmp", "/root/ro"}},
		{name: "all but the state directory", readOnly: []string{"/tmp", "/var/tmp", "/dev/shm", "/run/user"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.fresh(t)
			for _, dir := range tt.readOnly {
				w.readOnlyDir(t, dir)
			}
			if o := deploy(tt.env); o.Code != 0 {
				t.Errorf("exit code %d\n%s", o.Code, o.Stderr)
			}
		})
	}
	t.Run("a full state directory", func(t *testing.T) {
		w.fresh(t)
		w.sh(t, d, "mkdir -p /root/full/deploy-ssh; ! head -c 100000 /dev/zero >/root/full/deploy-ssh/x")
		o := deploy("XDG_STATE_HOME=/root/full")
		if want := "saved in " + stateKeys; o.Code != 0 || !strings.Contains(o.Stderr, want) || strings.Contains(o.Stderr, "could not be saved") {
			t.Errorf("exit code %d, want 0 and %q:\n%s", o.Code, want, o.Stderr)
		}
	})
	t.Run("no file for keys", func(t *testing.T) {
		w.fresh(t)
		for _, dir := range []string{"/tmp", "/root/.local/state", "/root/.ssh"} {
			w.readOnlyDir(t, dir)
		}
		o := deploy("")
		for _, words := range []string{"host key trusted on first use, saved nowhere", "the host key of [web1]:2201 could not be saved in any file"} {
			if o.Code != 0 || !strings.Contains(o.Stderr, words) {
				t.Errorf("exit code %d, want 0 and %q:\n%s", o.Code, words, o.Stderr)
			}
		}
	})
	t.Run("nothing", func(t *testing.T) {
		w.fresh(t)
		for _, dir := range []string{"/tmp", "/var/tmp", "/dev/shm", "/run/user", "/root/.local/state"} {
			w.readOnlyDir(t, dir)
		}
		o := deploy("")
		for _, words := range []string{"set TMPDIR", "/tmp: read-only file system", "/root/.local/state/deploy-ssh: read-only file system"} {
			if o.Code != verdict.ExitUsage || !strings.Contains(o.Stderr, words) {
				t.Errorf("exit code %d, want 2 and %q:\n%s", o.Code, words, o.Stderr)
			}
		}
	})
}
