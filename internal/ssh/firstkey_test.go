package ssh

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// ssh accepts a key at any port if it is known without one, and saves nothing.
func TestKeyKnownWithoutItsPort(t *testing.T) {
	t.Parallel()
	for hashes, check := range map[string]string{"no": "yes", "yes": "accept-new"} {
		h, state := newReinstalled(t), t.TempDir()
		file, line := state+"/deploy-ssh/known_hosts", "127.0.0.1 "+h.install(t)+"\n"
		if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), os.WriteFile(file, []byte(line), 0o600)); err != nil {
			t.Fatal(err)
		}
		env, s := []string{"XDG_STATE_HOME=" + state}, Settings{Options: []string{"HashKnownHosts=" + hashes}, Check: Strict}
		if _, err := h.connect(t, env, s); err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(file); string(text) != line {
			t.Errorf("a strict run has saved a key:\n%s", text)
		}
		s.Check, s.Options = AcceptNew, append(s.Options, "StrictHostKeyChecking="+check)
		if c, err := h.connect(t, env, s); err != nil || strings.Contains(strings.Join(c.Notes, " "), "could not be saved") {
			t.Fatalf("the first login: %v, %+v", err, c)
		}
		h.install(t)
		h.logins.Store(0)
		_, err := h.connect(t, env, Settings{})
		if refused, ok := errors.AsType[*remote.Error](err); !ok || refused.Kind != remote.HostKeyRefused || h.logins.Load() > 0 {
			t.Errorf("HashKnownHosts %s: another key at that port: %v", hashes, err)
		}
	}
}

// Under a strict option, only our own key is saved for a port: the owner of another file must be able to replace a key.
func TestCopyOfAKeyForItsPort(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	for name, tt := range map[string]struct{ keyword, fallback string }{
		"ours": {}, "ours, with a fallback": {fallback: "vpn"},
		"a global file": {keyword: "GlobalKnownHostsFile"}, "a user's file": {keyword: "UserKnownHostsFile"},
	} {
		t.Run(name, func(t *testing.T) {
			h, state := newReinstalled(t), t.TempDir()
			ours, line := state+"/deploy-ssh/known_hosts", "web "+h.install(t)+"\n"
			file, s := ours, Settings{Host: "web", User: "root", Fallbacks: strings.Fields(tt.fallback), Options: []string{"Port=2222", "StrictHostKeyChecking=yes"}}
			if tt.keyword != "" {
				file = state + "/fleet"
				s.Options = append(s.Options, tt.keyword+"="+quoted(file))
			}
			if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), os.WriteFile(file, []byte(line), 0o600)); err != nil {
				t.Fatal(err)
			}
			c, system := clientWith(t, "XDG_STATE_HOME="+state), write(t, h.proxy())
			c.system.path = quoted(system)
			id, err := c.Prepare(t.Context(), "web1", s)
			if err != nil {
				t.Fatal(err)
			}
			conn, err := id.Connect(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			conn.Close()
			copies, err := c.lookUp(t.Context(), []string{ours, file}, "[web]:2222")
			if err != nil || (copies != nil) != (file == ours) {
				t.Errorf("saved for the port: %v, %v", copies, err)
			}
		})
	}
}
