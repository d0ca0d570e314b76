package ssh

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

// The user's ssh doesn't read our keys, so a lax call of it can save a stranger's. That key must not count where ssh is
// strict, either. In the second pass, a client configuration sets no more than ~/.ssh/config does.
func TestSavedKeyBesideTheUsersFile(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	const fallback = "192.0.2.1" // nothing answers there
	for _, tt := range []struct {
		name, ours, users, later string
		config                   string
		roams                    bool
		// lax and strict are parts of the refusal; empty for a login.
		lax, strict string
	}{
		{name: "both have the key", ours: "[web]:2222 KEY", users: "[web]:2222 KEY"},
		{name: "the user's file has it without the port", ours: "[web]:2222 KEY", users: "web KEY"},
		{name: "the user's file has it for the fallback", ours: "[web]:2222 KEY", users: "[192.0.2.1]:2222 KEY", roams: true},
		{name: "an authority at one address", ours: "[web]:2222 KEY\n[192.0.2.1]:2222 KEY", users: "@cert-authority [web]:2222 KEY", roams: true},
		{name: "only we have it", ours: "[web]:2222 KEY", strict: "an unknown key"},
		{name: "only we have it, and a fallback", ours: "[web]:2222 KEY", roams: true, strict: "an unknown key"},
		{name: "the user's file has another", ours: "[web]:2222 KEY", users: "[web]:2222 OTHER", strict: "USERS"},
		{name: "a stranger that it has", ours: "[web]:2222 OTHER", users: "[web]:2222 KEY", lax: "OURS", strict: "OURS"},
		{name: "a third key", ours: "[web]:2222 OTHER", users: "[web]:2222 " + revokedKey, lax: "OURS", strict: "OURS"},
		{name: "saved during the run", ours: "[web]:2222 OTHER", later: "[web]:2222 KEY", lax: "OURS", strict: "OURS"},
		{name: "saved without the port", ours: "[web]:2222 OTHER", users: "web KEY", lax: "OURS", strict: "OURS"},
		{name: "saved for the fallback", ours: "[web]:2222 OTHER", users: "[192.0.2.1]:2222 KEY", roams: true, lax: "different saved keys", strict: "different saved keys"},
		{name: "saved without the port, and ours for the fallback", ours: "[192.0.2.1]:2222 OTHER", users: "web KEY", roams: true, lax: "than the saved one", strict: "than the saved one"},
		{name: "the same key in these places", ours: "[192.0.2.1]:2222 KEY", users: "web KEY", roams: true},
		{name: "an administrator's key at one address", ours: "[web]:2222 OTHER\n[192.0.2.1]:2222 OTHER", config: "GlobalKnownHostsFile LISTED\n", roams: true, lax: "than the saved one", strict: "than the saved one"},
		{name: "a command in the witness's place", ours: "[web]:2222 KEY", users: "@revoked db KEY", config: "KnownHostsCommand /bin/cat LISTED\n", roams: true, lax: "verification failed", strict: "verification failed"},
	} {
		for check, says := range map[string]string{"accept-new": tt.lax, "yes": tt.strict} {
			t.Run(tt.name+"/"+check, func(t *testing.T) {
				h, state := newReinstalled(t), t.TempDir()
				ours, users := state+"/deploy-ssh/known_hosts", state+"/users"
				fill := strings.NewReplacer("KEY", h.install(t), "OTHER", otherKey, "OURS", ours, "USERS", users, "LISTED", state+"/listed").Replace
				if strings.Contains(tt.users, "@cert-authority") {
					h.certify(t, "web")
				}
				save := func(file, line string) error { return os.WriteFile(file, []byte(fill(line)+"\n"), 0o600) }
				if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), save(ours, tt.ours), save(users, tt.users), save(state+"/listed", "[web]:2222 KEY")); err != nil {
					t.Fatal(err)
				}
				s := Settings{Host: "web", User: "root", Options: []string{"Port=2222"}, ClientConfig: write(t, "Host "+fallback+"\nProxyCommand false\nHost *\n"+h.proxy()+fill(tt.config)+
					"Match final all\nStrictHostKeyChecking "+check+"\nUserKnownHostsFile "+quoted(users)+"\n")}
				if tt.roams {
					s.Fallbacks = []string{fallback}
				}
				id, err := clientWith(t, "XDG_STATE_HOME="+state).Prepare(t.Context(), "web1", s)
				if err = errors.Join(err, save(users, tt.users+tt.later)); err != nil {
					t.Fatal(err)
				}
				conn, err := id.Connect(t.Context())
				if err == nil {
					conn.Close()
				}
				if logins := h.logins.Load(); (logins > 0) != (says == "") || !strings.Contains(fmt.Sprint(err), fill(says)) {
					t.Errorf("%d logins, want the refusal %q: %v", logins, says, err)
				}
			})
		}
	}
}

func TestReplacedConfigurationAddsNoGlobalKey(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	h, c := newReinstalled(t), clientWith(t, "XDG_STATE_HOME="+t.TempDir())
	system := write(t, "GlobalKnownHostsFile "+quoted(write(t, "web "+h.install(t)+"\n"))+"\n")
	c.system.once.Do(func() { c.system.path = quoted(system) })
	id, err := c.Prepare(t.Context(), "web1", Settings{Host: "web", User: "root", ClientConfig: write(t, h.proxy()+"UserKnownHostsFile "+quoted(write(t, "web "+otherKey+"\n"))+"\n")})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := id.Connect(t.Context())
	if err == nil {
		conn.Close()
	}
	if h.logins.Load() > 0 || !strings.Contains(fmt.Sprint(err), "than the saved one") {
		t.Errorf("%d logins, %v", h.logins.Load(), err)
	}
}

// proxy is a line of ssh_config that leads any name to the host.
func (h *reinstalled) proxy() string {
	return fmt.Sprintf("ProxyCommand bash -c 'trap \"\" HUP TERM; exec 3<>/dev/tcp/127.0.0.1/%d; cat <&3 & cat >&3; kill -9 $!'\n", h.port)
}
