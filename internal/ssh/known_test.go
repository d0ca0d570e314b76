package ssh

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sourcegraph/conc"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Keys that no host has.
const (
	otherKey   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1ZbXpGmEmQxZxXg5sQ1oFyqFz7d3SgQeFhR5V3aB1c"
	revokedKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIMJUatMIoFGCtjWkBkpCkU0aCvaMylAmGfl4UfKKjPxM"
)

// reinstalled is a host on loopback that can change its key.
type reinstalled struct {
	port   int
	signer atomic.Pointer[ssh.Signer]
	logins atomic.Int32
}

func newReinstalled(t *testing.T) *reinstalled {
	t.Helper()
	h := &reinstalled{}
	h.install(t)
	h.port = listening(t, func(line net.Conn) {
		// Counted before the client hears of it, so that no login is counted late.
		config := &ssh.ServerConfig{NoClientAuth: true, AuthLogCallback: func(_ ssh.ConnMetadata, _ string, err error) {
			if err == nil {
				h.logins.Add(1)
			}
		}}
		config.AddHostKey(*h.signer.Load())
		_, channels, requests, err := ssh.NewServerConn(line, config)
		if err != nil {
			return // the key was refused
		}
		var work conc.WaitGroup
		defer work.Wait()
		work.Go(func() { ssh.DiscardRequests(requests) })
		for channel := range channels {
			_ = channel.Reject(ssh.ResourceShortage, "")
		}
	})
	return h
}

// install gives the host a new key, and returns it.
func (h *reinstalled) install(t *testing.T) string {
	t.Helper()
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewSignerFromKey(key)
	if err != nil {
		t.Fatal(err)
	}
	h.signer.Store(&signer)
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(signer.PublicKey())))
}

// connect makes one run's connection to the host.
func (h *reinstalled) connect(t *testing.T, env []string, s Settings) (*Connection, error) {
	t.Helper()
	c := client(t)
	c.Local = child.Local{Env: append(os.Environ(), env...)}
	s.Host, s.User = cmp.Or(s.Host, "127.0.0.1"), "root"
	s.Options = append([]string{"HostName=127.0.0.1", fmt.Sprintf("Port=%d", h.port)}, s.Options...)
	id, err := c.Prepare(t.Context(), "web1", s)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := id.Connect(t.Context())
	if err == nil {
		t.Cleanup(conn.Close)
	}
	return conn, err
}

// advice are the commands in an error.
func advice(err error) string {
	_, commands, _ := strings.Cut(err.Error(), "run again:\n")
	commands, _, _ = strings.Cut(commands, "\nHost key")
	return commands
}

// A key that was trusted once is never replaced, wherever it is saved, and following the
// advice once is enough.
func TestChangedKey(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	own := fmt.Sprintf("deploy-ssh-%d/known_hosts", os.Getuid())
	for _, tt := range []struct {
		name    string
		files   []string // with the old key: in the folders key, state, old and now
		lines   string   // a line in each; NAME and KEY stand for the host's
		options []string
		prepare string // done with each file, as $1
	}{
		{name: "one file", files: []string{"state/deploy-ssh/known_hosts"}},
		{name: "beside the key", files: []string{"key/deploy-ssh.known_hosts"}},
		{name: "two files", files: []string{"state/deploy-ssh/known_hosts", "now/" + own}},
		{name: "three files", files: []string{"key/deploy-ssh.known_hosts", "state/deploy-ssh/known_hosts", "now/" + own}},
		{name: "a folder with a blank and a quote", files: []string{"it's here/deploy-ssh/known_hosts"}},
		{name: "hashed names", files: []string{"state/deploy-ssh/known_hosts", "now/" + own}, prepare: `ssh-keygen -q -H -f "$1"; rm "$1.old"; ! grep -q 127 "$1"`},
		{name: "an alias", files: []string{"state/deploy-ssh/known_hosts"}, options: []string{"HostKeyAlias=one"}},
		{name: "a line that ssh-keygen can't read", files: []string{"state/deploy-ssh/known_hosts"}, lines: "garbage\nNAME KEY"},
		{name: "a revoked key beside it", files: []string{"state/deploy-ssh/known_hosts"}, lines: "@revoked NAME " + revokedKey + "\nNAME KEY"},
		{name: "several keys", files: []string{"state/deploy-ssh/known_hosts"}, lines: "NAME KEY\nNAME " + otherKey},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h, dir := newReinstalled(t), t.TempDir()
			name := fmt.Sprintf("[127.0.0.1]:%d", h.port)
			if tt.options != nil {
				name = "one"
			}
			key := strings.TrimSpace(string(ssh.MarshalAuthorizedKey((*h.signer.Load()).PublicKey())))
			s := Settings{Options: tt.options}
			env := []string{"XDG_STATE_HOME=" + dir + "/state", "TMPDIR=" + dir + "/now"}
			for _, file := range tt.files {
				if strings.HasPrefix(file, "key/") {
					s.Key = dir + "/key/id"
				}
				if strings.HasPrefix(file, "it's") {
					env[0] = "XDG_STATE_HOME=" + dir + "/it's here"
				}
				path := filepath.Join(dir, file)
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				text := strings.NewReplacer("NAME", name, "KEY", key).Replace(cmp.Or(tt.lines, "NAME KEY"))
				if err := os.WriteFile(path, []byte("# saved\n"+text+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				if out, err := exec.Command("sh", "-c", tt.prepare, "sh", path).CombinedOutput(); err != nil {
					t.Fatalf("%v: %s", err, out)
				}
			}
			if s.Key != "" {
				if err := os.Rename(privateKey(t, ""), s.Key); err != nil {
					t.Fatal(err)
				}
			}
			conn, err := h.connect(t, env, s)
			if err != nil {
				t.Fatalf("with the known key: %v", err)
			}
			if len(conn.Notes) > 0 {
				t.Errorf("notes on a known key: %q", conn.Notes)
			}

			h.install(t)
			h.logins.Store(0)
			_, err = h.connect(t, env, s)
			var refused *remote.Error
			if !errors.As(err, &refused) || refused.Kind != remote.HostKeyRefused || h.logins.Load() != 0 {
				t.Fatalf("with another key: %v, %d logins", err, h.logins.Load())
			}
			for _, file := range tt.files {
				if !strings.Contains(err.Error(), filepath.Join(dir, file)+" line ") {
					t.Errorf("%s is not named:\n%v", file, err)
				}
			}
			commands := advice(err)
			if out, err := exec.Command("sh", "-ec", commands).CombinedOutput(); err != nil {
				t.Fatalf("the advice fails: %v\n%s\n%s", err, commands, out)
			}
			conn, err = h.connect(t, env, s)
			if err != nil {
				t.Fatalf("after following the advice\n%s\n%v", commands, err)
			}
			if len(conn.Notes) > 0 {
				t.Errorf("notes on a first key: %q", conn.Notes)
			}
			// The new key is saved in its turn.
			h.install(t)
			if _, err := h.connect(t, env, s); err == nil {
				t.Error("a third key was taken")
			}
		})
	}
}

// What one run trusted holds for the next, whatever environment that one has.
func TestAnotherPlace(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	for _, tt := range []struct {
		name          string
		first, second []string
		key           bool
	}{
		{name: "another TMPDIR", first: []string{"XDG_STATE_HOME=DIR/state", "TMPDIR=DIR/a"}, second: []string{"XDG_STATE_HOME=DIR/state", "TMPDIR=DIR/b"}},
		{name: "no key file any more", first: []string{"XDG_STATE_HOME=DIR/state"}, second: []string{"XDG_STATE_HOME=DIR/state"}, key: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			h, dir := newReinstalled(t), t.TempDir()
			in := func(env []string) []string {
				return strings.Split(strings.ReplaceAll(strings.Join(env, "\n"), "DIR", dir), "\n")
			}
			for _, sub := range []string{"a", "b"} {
				if err := os.Mkdir(filepath.Join(dir, sub), 0o700); err != nil {
					t.Fatal(err)
				}
			}
			var s Settings
			if tt.key {
				s.Key = privateKey(t, "")
			}
			if _, err := h.connect(t, in(tt.first), s); err != nil {
				t.Fatal(err)
			}
			h.install(t)
			if _, err := h.connect(t, in(tt.second), Settings{}); err == nil || !strings.Contains(err.Error(), "a different key than the saved one") {
				t.Errorf("another key: %v", err)
			}
		})
	}
}

// ssh refuses a key that its own file of revoked ones has before it asks anybody. Then the last key
// that we know of is the jump host's, which is right, and yet the sentence is ssh's.
func TestRevokedByFileBehindAJump(t *testing.T) {
	t.Parallel()
	state, revoked := t.TempDir(), filepath.Join(t.TempDir(), "revoked")
	saved := filepath.Join(state, "deploy-ssh", "known_hosts")
	if err := errors.Join(os.Mkdir(filepath.Dir(saved), 0o700), os.WriteFile(saved, []byte("jump "+otherKey+"\n"), 0o600), os.WriteFile(revoked, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	c := client(t)
	c.Local = child.Local{Env: append(os.Environ(), "XDG_STATE_HOME="+state)}
	id, err := c.Prepare(t.Context(), "web1", Settings{Host: "web1", User: "root", Options: []string{"ProxyJump=jump", "RevokedHostKeys=" + revoked}})
	if err != nil {
		t.Fatal(err)
	}
	kind, key, _ := strings.Cut(otherKey, " ")
	if err := os.WriteFile(hostkeys.Record(id.files.witness), []byte("hop jump "+kind+" "+key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	conn := &Connection{client: c, identity: id}
	sentence := "Host key ED25519 SHA256:" + strings.Repeat("a", 43) + " revoked by file " + revoked
	failed := conn.refused(t.Context(), "connecting", sentence+"\nHost key verification failed.")
	if failed.Kind != remote.HostKeyRefused || !strings.Contains(failed.Words, sentence) {
		t.Errorf("kind %d: %s", failed.Kind, failed.Words)
	}
}

// Between the choice of a file and the connection lies a whole build. Who makes that file
// meanwhile, in a folder that all can write to, brings no key of his own in.
func TestPlaceTakenMeanwhile(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	h, dir := newReinstalled(t), t.TempDir()
	known, shared := filepath.Join(dir, "known"), filepath.Join(dir, "shared")
	write := func(path, text string) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(known, "web1 "+h.install(t)+"\n")
	if err := errors.Join(os.Mkdir(shared, 0o700), os.Chmod(shared, 0o777|os.ModeSticky)); err != nil {
		t.Fatal(err)
	}
	c := client(t)
	c.Local = child.Local{Env: append(os.Environ(), "XDG_STATE_HOME="+shared)}
	id, err := c.Prepare(t.Context(), "web1", Settings{Host: "127.0.0.1", User: "root", Options: []string{
		fmt.Sprintf("Port=%d", h.port), "HostKeyAlias=web1", "GlobalKnownHostsFile=" + known,
	}})
	if err != nil {
		t.Fatal(err)
	}
	theirs := filepath.Join(shared, "deploy-ssh")
	if err := errors.Join(os.Mkdir(theirs, 0o700), os.Chmod(theirs, 0o777)); err != nil {
		t.Fatal(err)
	}
	write(filepath.Join(theirs, "known_hosts"), "web1 "+h.install(t)+"\n")
	if conn, err := id.Connect(t.Context()); err == nil {
		conn.Close()
		t.Errorf("a host with another key than the known one got a login")
	} else if !errors.Is(err, hostkeys.ErrTaken) {
		t.Error(err)
	}
}

// An option for the known hosts wins over all files of ours, also one that names none.
func TestOptionForKnownHosts(t *testing.T) {
	t.Parallel()
	h := newReinstalled(t)
	state := t.TempDir()
	for range 2 {
		conn, err := h.connect(t, []string{"XDG_STATE_HOME=" + state}, Settings{Options: []string{"UserKnownHostsFile=/dev/null"}})
		if err != nil {
			t.Fatal(err)
		}
		if notes := strings.Join(conn.Notes, "\n"); !strings.Contains(notes, "could not be saved in any file") {
			t.Errorf("the notes are %q", notes)
		}
		h.install(t)
	}
	if left, _ := os.ReadDir(state); len(left) > 0 {
		t.Errorf("the state directory has %v", left)
	}
}

// Runs that meet hosts for the first time at the same moment save all keys.
func TestFirstUsesAtOnce(t *testing.T) {
	t.Parallel()
	h, state := newReinstalled(t), t.TempDir()
	const runs = 12
	var all conc.WaitGroup
	for i := range runs {
		c := client(t)
		c.Local = child.Local{Env: append(os.Environ(), "XDG_STATE_HOME="+state)}
		id, err := c.Prepare(t.Context(), "web1", Settings{Host: "127.0.0.1", User: "root", Options: []string{fmt.Sprintf("Port=%d", h.port), fmt.Sprintf("HostKeyAlias=k%d", i)}})
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() {
			conn, err := id.Connect(context.WithoutCancel(t.Context()))
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			if len(conn.Notes) > 0 {
				t.Errorf("notes: %q", conn.Notes)
			}
		})
	}
	all.Wait()
	text, err := os.ReadFile(state + "/deploy-ssh/known_hosts")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	for _, line := range lines {
		if _, ok := hostkeys.ParseLine(line); !ok || len(lines) != runs {
			t.Errorf("%d lines, want %d: %q", len(lines), runs, line)
		}
	}
}

// A pin replaces all keys that files trust, and none that they revoke.
func TestRevokedPin(t *testing.T) {
	h := newReinstalled(t)
	key := h.install(t)
	for revoked, says := range map[string]string{"* " + key: "marked as revoked", "other " + key + " stolen on a Monday": "marked as revoked", "* " + anyKey: ""} {
		known := write(t, "@revoked "+revoked+"\n")
		home := t.TempDir()
		if err := errors.Join(os.MkdirAll(home+"/deploy-ssh", 0o700), os.Rename(known, home+"/deploy-ssh/known_hosts")); err != nil {
			t.Fatal(err)
		}
		c, err := h.connect(t, []string{"XDG_STATE_HOME=" + home}, Settings{HostKeys: []string{key}})
		if err == nil {
			c.Close()
		}
		if logins := h.logins.Swap(0); (logins == 0) != (says != "") || says != "" && !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("@revoked %s: %d logins, %v", revoked, logins, err)
		}
		if why := cause.Of(err); (why.Kind == cause.KeyRevoked) != (says != "") {
			t.Errorf("@revoked %s: the cause is %v", revoked, why)
		}
	}
}

// However a key is revoked, the advice must not be to compare it with the host's own.
func TestRevokedKeyHasItsCause(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	h := newReinstalled(t)
	key := h.install(t)
	marked, listed := "GlobalKnownHostsFile="+quoted(write(t, "@revoked * "+key+"\n")), "RevokedHostKeys="+quoted(write(t, key+"\n"))
	for _, option := range []string{marked, listed} {
		for _, fallbacks := range [][]string{nil, {"vpn"}} {
			s := Settings{Host: "web", User: "root", HostKeys: []string{key}, Fallbacks: fallbacks, Options: []string{option}, ClientConfig: write(t, h.proxy())}
			id, err := client(t).Prepare(t.Context(), "web1", s)
			if err != nil {
				t.Fatal(err)
			}
			if _, err = id.Connect(t.Context()); cause.Of(err).Kind != cause.KeyRevoked {
				t.Errorf("%s, fallbacks %q: %#v", option, fallbacks, err)
			}
		}
	}
}

// A chmod must not make a known host a new one, and the key in such a file must admit nobody.
func TestExposedSavedKey(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	for name, tt := range map[string]struct {
		opened, fallback, client string
	}{
		"the file": {opened: "known_hosts"}, "its folder": {}, "with a fallback": {fallback: "vpn"},
		"beside accept-new": {client: "StrictHostKeyChecking accept-new\n"},
	} {
		t.Run(name, func(t *testing.T) {
			h, state, temp := newReinstalled(t), t.TempDir(), t.TempDir()
			wantLogin := func(says string) {
				t.Helper()
				s := Settings{Host: "web", User: "root", Fallbacks: strings.Fields(tt.fallback), ClientConfig: write(t, "Host vpn\nProxyCommand false\nHost *\n"+h.proxy()+tt.client)}
				id, err := clientWith(t, "XDG_STATE_HOME="+state, "HOME="+temp).Prepare(t.Context(), "web1", s)
				if err != nil {
					t.Fatal(err)
				}
				conn, err := id.Connect(t.Context())
				if err == nil {
					conn.Close()
				}
				if logins := h.logins.Swap(0); (logins > 0) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
					t.Fatalf("%d logins, want the refusal %q: %v", logins, says, err)
				}
			}
			chmod := func(mode os.FileMode) {
				if err := os.Chmod(filepath.Join(state, "deploy-ssh", tt.opened), mode); err != nil {
					t.Fatal(err)
				}
			}
			wantLogin("")
			chmod(0o770)
			wantLogin("a file that others can write to")
			if tt.opened == "" {
				wantLogin("chmod go-w")
				chmod(0o777 | os.ModeSticky)
				wantLogin("add it to your own known hosts")
			}
			own := h.signer.Load()
			h.install(t)
			wantLogin("a file that others can write to")
			chmod(0o700)
			wantLogin("than the saved one")
			h.signer.Store(own)
			wantLogin("")
		})
	}
}

// The folder of a key that is long gone can be anybody's now.
func TestPlantedKeyInARememberedFile(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	h, home, state, folder := newReinstalled(t), t.TempDir(), t.TempDir(), t.TempDir()
	file := filepath.Join(folder, "deploy-ssh.known_hosts")
	places := hostkeys.Places{Write: file, Index: filepath.Join(home, ".local/state/deploy-ssh/known_hosts.d")}
	if err := errors.Join(os.Chmod(folder, 0o700), places.Prepare(), os.Chmod(folder, 0o777|os.ModeSticky), os.WriteFile(file, []byte("gw "+otherKey+"\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	config := write(t, "Host inner\nProxyJump gw\nHost *\n"+h.proxy())
	prepare := func(s Settings) *Identity {
		s.User, s.ClientConfig = "root", config
		id, err := clientWith(t, "XDG_STATE_HOME="+state, "HOME="+home).Prepare(t.Context(), "web1", s)
		if err != nil {
			t.Fatal(err)
		}
		return id
	}
	links, _ := filepath.Glob(places.Index + "/*")
	advice := "rm " + shell.Quote(links[0])
	for _, s := range []Settings{{Host: "gw"}, {Host: "web", Fallbacks: []string{"gw"}}, {Host: "inner", HostKeys: []string{anyKey}}} {
		id := prepare(s)
		if _, err := id.Connect(t.Context()); !strings.HasSuffix(fmt.Sprint(err), advice) || !strings.HasPrefix(id.Trust(), "refused") {
			t.Errorf("%s: the key is %s: %v", s.Host, id.Trust(), err)
		}
	}
	if _, err := prepare(Settings{Host: "inner"}).ShowHostKeys(t.Context()); !strings.HasSuffix(fmt.Sprint(err), advice) || h.logins.Load() > 0 {
		t.Errorf("%d logins: %v", h.logins.Load(), err)
	}
	wantLogin := func(s Settings) {
		t.Helper()
		conn, err := prepare(s).Connect(t.Context())
		if err == nil {
			conn.Close()
		}
		if h.logins.Swap(0) == 0 {
			t.Errorf("no login: %v", err)
		}
	}
	wantLogin(Settings{Host: "gw", HostKeys: []string{h.install(t)}})
	if err := os.Remove(links[0]); err != nil {
		t.Fatal(err)
	}
	wantLogin(Settings{Host: "gw"})
}
