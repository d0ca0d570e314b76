package ssh

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

// What our own saved keys mean beside the user's configuration. With a ProxyCommand, ssh asks no DNS.
func TestSavedKeysAndTheConfiguration(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	const domains = "CanonicalizeHostname yes\nCanonicalDomains a.test b.test\n"
	for _, tt := range []struct {
		name, config, saved string
		settings            Settings
		login               bool
	}{
		{"a stranger under the short name", domains, "web.a.test OTHER", Settings{Host: "web"}, false},
		{"the node under the short name", domains, "web.a.test KEY", Settings{Host: "web"}, true},
		{"a stranger at a fallback", domains + "Host web\nProxyCommand false\nHost *\n", "web.a.test OTHER", Settings{Host: "web", Fallbacks: []string{"vpn"}}, false},
		{"the node at a fallback", domains + "Host web\nProxyCommand false\nHost *\n", "web.a.test KEY", Settings{Host: "web", Fallbacks: []string{"vpn"}}, true},
		{"a new host with a full name", domains, "web.a.test OTHER", Settings{Host: "web.b.test"}, true},
		{"a new host with a HostName", domains + "HostName web.b.test\n", "web.a.test OTHER", Settings{Host: "web"}, true},
		{"a command and a saved key", "KnownHostsCommand /bin/sh -c :\n", "web KEY", Settings{Host: "web"}, true},
		{"a command and no key", "KnownHostsCommand /bin/sh -c :\n", "db KEY", Settings{Host: "web"}, false},
		{"a command and a revoked key", "KnownHostsCommand /bin/sh -c \"echo web KEY\"\n", "@revoked web KEY", Settings{Host: "web"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h, state := newReinstalled(t), t.TempDir()
			keys := strings.NewReplacer("KEY", h.install(t), "OTHER", otherKey)
			file := state + "/deploy-ssh/known_hosts"
			if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), os.WriteFile(file, []byte(keys.Replace(tt.saved)+"\n"), 0o600)); err != nil {
				t.Fatal(err)
			}
			c, s := client(t), tt.settings
			c.Local.Env = append(os.Environ(), "XDG_STATE_HOME="+state)
			proxy := fmt.Sprintf("ProxyCommand bash -c 'trap \"\" HUP TERM; exec 3<>/dev/tcp/127.0.0.1/%d; cat <&3 & cat >&3; kill -9 $!'\n", h.port)
			s.User, s.ClientConfig = "root", write(t, keys.Replace(tt.config)+proxy)
			id, err := c.Prepare(t.Context(), "web1", s)
			if err != nil {
				t.Fatal(err)
			}
			conn, err := id.Connect(t.Context())
			if err == nil {
				conn.Close()
			}
			if logins := h.logins.Load(); (err == nil) != tt.login || (logins > 0) != tt.login {
				t.Errorf("%d logins with the error %v; want a login: %v", logins, err, tt.login)
			}
		})
	}
}
