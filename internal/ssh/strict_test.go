package ssh

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// cat is an absolute path, as KnownHostsCommand needs.
var cat, _ = exec.LookPath("cat")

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
		{name: "the user's file has another", ours: "[web]:2222 KEY", users: "[web]:2222 OTHER", lax: "USERS", strict: "USERS"},
		{name: "that, and a fallback", ours: "[web]:2222 KEY", users: "[web]:2222 OTHER", roams: true, lax: "different saved keys", strict: "different saved keys"},
		{name: "that, at the fallback", ours: "[192.0.2.1]:2222 KEY", users: "[192.0.2.1]:2222 OTHER", roams: true, lax: "different saved keys", strict: "different saved keys"},
		{name: "a stranger that it has", ours: "[web]:2222 OTHER", users: "[web]:2222 KEY", lax: "OURS", strict: "OURS"},
		{name: "a third key", ours: "[web]:2222 OTHER", users: "[web]:2222 " + revokedKey, lax: "OURS", strict: "OURS"},
		{name: "saved during the run", ours: "[web]:2222 OTHER", later: "[web]:2222 KEY", lax: "OURS", strict: "OURS"},
		{name: "saved without the port", ours: "[web]:2222 OTHER", users: "web KEY", lax: "OURS", strict: "OURS"},
		{name: "saved for the fallback", ours: "[web]:2222 OTHER", users: "[192.0.2.1]:2222 KEY", roams: true, lax: "different saved keys", strict: "different saved keys"},
		{name: "saved without the port, and ours for the fallback", ours: "[192.0.2.1]:2222 OTHER", users: "web KEY", roams: true, lax: "than the saved one", strict: "than the saved one"},
		{name: "the same key in these places", ours: "[192.0.2.1]:2222 KEY", users: "web KEY", roams: true},
		{name: "an administrator's key at one address", ours: "[web]:2222 OTHER\n[192.0.2.1]:2222 OTHER", config: "GlobalKnownHostsFile LISTED\n", roams: true, lax: "different saved keys", strict: "different saved keys"},
		{name: "a command in the witness's place", ours: "[web]:2222 KEY", users: "@revoked db KEY", config: "KnownHostsCommand " + cat + " LISTED\n", roams: true, lax: "verification failed", strict: "verification failed"},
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

// Options and a client configuration come before our values, and the user's ssh_config after them.
func TestOptionsBesideTheUsersSettings(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	const silent, lax, strict = "KnownHostsCommand /bin/true\n", "StrictHostKeyChecking accept-new\n", "StrictHostKeyChecking yes\n"
	for _, tt := range []struct {
		name, ours, users, client, fallback string
		options                             []string
		taken, pinned, untrusted            bool
		// says is a part of the refusal; empty for a login.
		says string
	}{
		{name: "a replaced configuration adds no global key", users: "GlobalKnownHostsFile <SHOWN>\n", client: "UserKnownHostsFile <ANOTHER>\n", says: "don't vouch for"},
		{name: "nor does a block that HostName avoids", users: "Match host 10.*\nGlobalKnownHostsFile /dev/null\nMatch all\nGlobalKnownHostsFile <SHOWN>\n",
			options: []string{"HostName=10.0.0.5", "UserKnownHostsFile=<ANOTHER>"}, says: "don't vouch for"},
		{name: "a command beside accept-new replaces no saved key", ours: "web <OTHER>", client: silent + lax, says: "verification failed"},
		{name: "nor does accept-new for the address", ours: "10.0.0.5 <OTHER>", client: "Match host 10.*\n" + lax + "Match all\n" + strict,
			options: []string{"HostName=10.0.0.5"}, says: "than the saved one"},
		{name: "an option's file disputes our key", ours: "web <KEY>", options: []string{"GlobalKnownHostsFile=<ANOTHER>", "StrictHostKeyChecking=yes"}, says: "but your known hosts have another one"},
		{name: "and replaces it", ours: "web <OTHER>", options: []string{"GlobalKnownHostsFile=<SHOWN>"}},
		{name: "a dispute is no first contact", ours: "web <OTHER>", users: "UserKnownHostsFile <THIRD>\n", options: []string{"StrictHostKeyChecking=accept-new"}, says: "than the saved one"},
		{name: "and brings an untrusted map no advice", ours: "vpn <KEY>\nweb <OTHER>", users: "UserKnownHostsFile <THIRD>\n", fallback: "vpn", untrusted: true, says: "don't change its saved key"},
		{name: "a dispute stops no ssh that checks no key", ours: "web <OTHER>", users: "UserKnownHostsFile <THIRD>\n", options: []string{"StrictHostKeyChecking=no"}},
		{name: "a pin without the witness", pinned: true, options: []string{"KnownHostsCommand=none"}},
		{name: "is revoked all the same", pinned: true, ours: "@revoked db <KEY>", options: []string{"KnownHostsCommand=none"}, says: "verification failed"},
		{name: "a file replaces a pin", pinned: true, options: []string{"UserKnownHostsFile=/dev/null"}, says: "override its pin"},
		{name: "each address has its HostName", ours: "web.corp <KEY>", fallback: "vpn", options: []string{"HostName=%h.corp"}},
		{name: "and they share a key", ours: "vpn.corp <OTHER>", fallback: "vpn", options: []string{"HostName=%h.corp"}, says: "than the saved one"},
		{name: "a command names a key", client: "KnownHostsCommand " + cat + " <SHOWN>\n"},
		{name: "a command names a taken key", client: "KnownHostsCommand " + cat + " <SHOWN>\n", taken: true, says: "verification failed"},
		{name: "an option ends the command", users: silent + lax, options: []string{"KnownHostsCommand=none"}},
		{name: "but not in quotes", users: silent + lax, options: []string{"KnownHostsCommand='none'"}, says: "verification failed"},
		{name: "a disputed key is not to be added", ours: "web <KEY>", users: "UserKnownHostsFile <THIRD>\n", says: "pin it, or remove the other:\n  ssh-keygen"},
		{name: "nor to be removed with the other", ours: "web <KEY>\nweb " + revokedKey, users: "UserKnownHostsFile <THIRD>\n", says: "pin it\nif not"},
		{name: "a further file of the user's replaces no key", ours: "web <OTHER>", users: "UserKnownHostsFile /nonexistent <SAVED>\n", says: "than the saved one"},
		{name: "a global one does", ours: "web <OTHER>", users: "GlobalKnownHostsFile <SAVED>\n"},
		{name: "a strict option lets our key count", ours: "web <KEY>", options: []string{"StrictHostKeyChecking=yes"}},
		{name: "but not for a strict ssh", ours: "web <KEY>", users: strict, options: []string{"StrictHostKeyChecking=yes"}, says: "an unknown key"},
		{name: "a lax option does", ours: "web <KEY>", users: strict, options: []string{"StrictHostKeyChecking='accept-new'"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h, state := newReinstalled(t), t.TempDir()
			key := h.install(t)
			fill := strings.NewReplacer("<KEY>", key, "<OTHER>", otherKey, "<SHOWN>", quoted(write(t, "* "+key+"\n")), "<ANOTHER>", quoted(write(t, "* "+otherKey+"\n")),
				"<SAVED>", quoted(write(t, "web "+key+"\n")), "<THIRD>", quoted(write(t, "web "+revokedKey+"\n"))).Replace
			if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), os.WriteFile(state+"/deploy-ssh/known_hosts", []byte(fill(tt.ours)+"\n"), 0o600)); err != nil {
				t.Fatal(err)
			}
			c, system := clientWith(t, "XDG_STATE_HOME="+state), write(t, h.proxy()+fill(tt.users))
			c.system.path = quoted(system)
			s := Settings{Host: "web", User: "root", Fallbacks: strings.Fields(tt.fallback), Untrusted: tt.untrusted}
			for _, option := range tt.options {
				s.Options = append(s.Options, fill(option))
			}
			if tt.client != "" {
				s.ClientConfig = write(t, h.proxy()+fill(tt.client))
			}
			if tt.pinned {
				s.HostKeys = []string{key}
			}
			if tt.taken {
				s.Taken = map[string]string{key: "db"}
			}
			id, err := c.Prepare(t.Context(), "web1", s)
			if err != nil {
				t.Fatal(err)
			}
			conn, err := id.Connect(t.Context())
			if err == nil {
				conn.Close()
			}
			if logins := h.logins.Load(); (logins > 0) != (tt.says == "") || !strings.Contains(fmt.Sprint(err), tt.says) {
				t.Errorf("%d logins, want the refusal %q: %v", logins, tt.says, err)
			}
		})
	}
}

// proxy is a line of ssh_config that leads any name to the host.
func (h *reinstalled) proxy() string {
	return fmt.Sprintf("ProxyCommand bash -c 'trap \"\" HUP TERM; exec 3<>/dev/tcp/127.0.0.1/%d; cat <&3 & cat >&3; kill -9 $!'\n", h.port)
}
