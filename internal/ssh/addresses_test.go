package ssh

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// twoAddresses prepares a node at lan and vpn, which lead to these ports. dir keeps the known hosts.
func twoAddresses(t *testing.T, dir string, lan, vpn int, s Settings) *Identity {
	t.Helper()
	tooltest.Need(t, "ssh", "ssh-keygen")
	s.Host, s.Fallbacks, s.User, s.ClientConfig = "lan", []string{"vpn"}, "root", filepath.Join(dir, "config")
	config := fmt.Sprintf("HostName 127.0.0.1\nHost lan\nPort %d\nHostKeyAlias lan\nHost vpn\nPort %d\nHostKeyAlias vpn\n", lan, vpn)
	if s.HostKeys == nil {
		config = "UserKnownHostsFile " + dir + "/known\n" + config
	}
	if err := os.WriteFile(s.ClientConfig, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	c := client(t)
	c.ConnectTimeout, c.LoginTimeout = time.Hour, time.Hour // nobody may wait for these
	id, err := c.Prepare(t.Context(), "laptop", s)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func TestSeveralAddresses(t *testing.T) {
	node, stranger := newReinstalled(t), newReinstalled(t)
	key, foreign := node.install(t), stranger.install(t)
	certified := newReinstalled(t)
	authority := certified.install(t)
	certified.certify(t, "vpn")
	closed, silent := 1, listening(t, func(line net.Conn) { _, _ = io.Copy(io.Discard, line) })
	for _, tt := range []struct {
		name     string
		lan, vpn int
		known    string
		settings Settings
		at, says string
		kind     remote.Kind
	}{
		{name: "in order", lan: node.port, vpn: node.port, at: "lan"},
		{name: "first use", lan: closed, vpn: node.port, at: "vpn"},
		{name: "silent", lan: silent, vpn: node.port, known: "lan " + key, at: "vpn", says: "lan did not answer"},
		{name: "stranger", lan: stranger.port, vpn: node.port, known: "vpn " + key, at: "vpn"},
		{name: "stranger and pin", lan: stranger.port, vpn: node.port, settings: Settings{HostKeys: []string{key}}, at: "vpn"},
		{name: "saved stranger", lan: stranger.port, vpn: node.port, known: "lan,vpn " + key + "\nlan " + foreign, at: "vpn"},
		{name: "contradiction", lan: stranger.port, vpn: node.port, known: "vpn " + key + "\nlan " + foreign, kind: remote.HostKeyRefused, says: "different saved keys"},
		{name: "an authority against a key", lan: stranger.port, vpn: certified.port, known: "@cert-authority vpn " + authority + "\nlan " + foreign, kind: remote.HostKeyRefused, says: "different saved keys"},
		{name: "pattern", lan: stranger.port, vpn: stranger.port, known: "v* " + key, kind: remote.HostKeyRefused, says: "so keep it"},
		{name: "pattern against a key", lan: stranger.port, vpn: node.port, known: "v* " + key + "\nlan " + foreign, kind: remote.HostKeyRefused, says: "so keep it"},
		{name: "list of hosts", lan: stranger.port, vpn: stranger.port, known: "vpn,db " + key, kind: remote.HostKeyRefused, says: "for all of vpn,db"},
		{name: "stranger on first use", lan: stranger.port, vpn: node.port, kind: remote.HostKeyRefused, says: "different machines"},
		{name: "stranger and off", lan: stranger.port, vpn: closed, known: "vpn " + key, kind: remote.Unreachable, says: "a different key"},
		{name: "off", lan: closed, vpn: closed, kind: remote.Unreachable, says: "vpn"},
		{name: "revoked", lan: node.port, vpn: node.port, known: "lan " + key + "\n@revoked vpn " + key, kind: remote.HostKeyRefused, says: "revoked"},
		{name: "revoked under another name", lan: node.port, vpn: node.port, known: "lan " + key + "\n@revoked db " + key, kind: remote.HostKeyRefused, says: "revoked"},
		{name: "revoked before a first contact", lan: node.port, vpn: node.port, known: "@revoked db " + key, kind: remote.HostKeyRefused, says: "revoked"},
		{name: "strict", lan: node.port, vpn: node.port, settings: Settings{Check: Strict, Options: []string{"StrictHostKeyChecking=no"}}, kind: remote.HostKeyRefused, says: "--host-key-check strict"},
		{name: "strict and known", lan: closed, vpn: node.port, known: "lan " + key, settings: Settings{Check: Strict}, at: "vpn"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(dir+"/known", []byte(tt.known+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			tt.settings.Remote.Trace = func(string, string) {} // the debug log must change nothing
			c, err := twoAddresses(t, dir, tt.lan, tt.vpn, tt.settings).Connect(t.Context())
			var failed *remote.Error
			if err == nil {
				defer c.Close()
				if c.Address() != tt.at || !strings.Contains(fmt.Sprint(c.Notes), tt.says) {
					t.Errorf("connected to %s, notes %q", c.Address(), c.Notes)
				}
			} else if tt.at != "" || !errors.As(err, &failed) || failed.Kind != tt.kind || !strings.Contains(err.Error(), tt.says) || strings.Contains(err.Error(), "a proxy said") {
				t.Errorf("got %#v", err)
			}
			saved, _ := os.ReadFile(dir + "/known")
			if stranger.logins.Swap(0) > 0 || strings.Count(string(saved), foreign) > strings.Count(tt.known, foreign) {
				t.Errorf("the stranger got a login, or its key was saved:\n%s", saved)
			}
		})
	}
}

// The first key holds for later logins at every address, until somebody follows the advice.
func TestMovingBetweenAddresses(t *testing.T) {
	lan, vpn := newReinstalled(t), newReinstalled(t)
	vpn.signer.Store(lan.signer.Load())
	c, err := twoAddresses(t, t.TempDir(), lan.port, vpn.port, Settings{}).Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	lan.install(t)
	if err := c.Reopen(t.Context()); err != nil || c.Address() != "vpn" {
		t.Fatalf("after a move: %s, %v", c.Address(), err)
	}
	vpn.signer.Store(lan.signer.Load())
	if err = c.Reopen(t.Context()); err == nil {
		t.Fatal("a new key got a login")
	}
	command := err.Error()[strings.LastIndex(err.Error(), "\n"):]
	if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %s", command, out)
	}
	if err := c.Reopen(t.Context()); err != nil {
		t.Errorf("after %s: %v", command, err)
	}
}

// However the log is cut into writes, only ssh's ordinary messages are read.
func FuzzDebugLog(f *testing.F) {
	f.Add("Remote: Host key verification failed.", uint(3))
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		if strings.Contains(text, "\n") || len(text) > longestLine/2 {
			return
		}
		const message = "stdio forwarding failed"
		var words strings.Builder
		shown, all := 0, []byte("debug1: "+text+"\r\n"+message)
		l := debugLog(func(string) { shown++ }, &words)
		cut %= uint(len(all))
		_, _ = l.Write(all[:cut])
		_, _ = l.Write(all[cut:])
		if l.Flush(); words.String() != message || shown != 2 {
			t.Errorf("read %q, showed %d lines", &words, shown)
		}
	})
}
