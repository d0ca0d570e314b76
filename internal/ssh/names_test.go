package ssh

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"golang.org/x/crypto/ssh"
)

// What our own saved keys mean beside the user's configuration. The domains are too long for DNS, so no question leaves
// this machine.
func TestSavedKeysAndTheConfiguration(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	const domains, away = "CanonicalizeHostname always\nCanonicalDomains <A> <B>\n", "Host web\nProxyCommand false\nHost *\n"
	// Only the connection has this variable.
	const weakLater = "Match exec \"printenv SSH_WITNESS_LOGIN\"\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nMatch all\n"
	const strictFirst = "Host web\nStrictHostKeyChecking yes\nHost web 192.0.2.1\nProxyCommand false\nHost *\nStrictHostKeyChecking accept-new\n"
	three := Settings{Host: "web", Fallbacks: []string{"192.0.2.1", "192.0.2.2"}}
	listFor := func(hosts string) string { return "Host " + hosts + "\nRevokedHostKeys <LIST>\nHost *\n" }
	pinned := Settings{Host: "web", HostKeys: []string{"<KEY>"}}
	ownFile := Settings{Host: "web", Options: []string{"UserKnownHostsFile=<OWN>"}}
	emptyFile := Settings{Host: "web", Options: []string{"UserKnownHostsFile=/dev/null"}}
	dotted := Settings{Host: "web", Options: []string{"HostName=web.<A>."}}
	web, roaming := Settings{Host: "web"}, Settings{Host: "web", Fallbacks: []string{"192.0.2.1"}}
	for _, tt := range []struct {
		name, config, saved string
		settings            Settings
		login               bool
	}{
		{"a stranger under the short name", domains, "web.<A> <OTHER>", web, false},
		{"the node under the short name", domains, "web.<A> <KEY>", web, true},
		{"another known host under a later name", domains, "web.<A> <OTHER>\nweb <KEY>", web, false},
		{"the node under both names", domains, "web.<A> <KEY>\nweb <KEY>", web, true},
		{"a pattern for an earlier name", domains, "*.<A> <OTHER>\nweb <KEY>", web, true},
		{"a stranger at a fallback", domains + away, "web.<A> <OTHER>", roaming, false},
		{"the node at a fallback", domains + away, "web.<A> <KEY>", roaming, true},
		{"a stranger under a name that keeps its dot", domains, "web.<A> <OTHER>", dotted, false},
		{"the node under that name", domains, "web.<A> <KEY>", dotted, true},
		{"a new host under that name", domains, "", dotted, true},
		{"strict for the name without its dot", domains + "Host *.<A>\nStrictHostKeyChecking yes\nHost *\n", "", dotted, false},
		{"a pin, revoked for that name", domains + listFor("*.<A>"), "", Settings{Host: "web", Options: dotted.Options, HostKeys: pinned.HostKeys}, false},
		{"a new host with a full name", domains, "*.<A> <OTHER>", Settings{Host: "web.b.test"}, true},
		{"a new host with a HostName", domains + "HostName web.b.test\n", "*.<A> <OTHER>", web, true},
		{"a new host with an address", domains + "CanonicalizeMaxDots 5\n", "*.<A> <OTHER>", Settings{Host: "192.0.2.1"}, true},
		{"a new host behind a proxy", "CanonicalizeHostname yes\n" + domains, "web.<A> <OTHER>", web, true},
		{"a strict ssh and a key that our own file revokes", "StrictHostKeyChecking yes\nUserKnownHostsFile <OWN>\n", "@revoked db <KEY>", web, false},
		{"a strict ssh and its own key", "StrictHostKeyChecking yes\nUserKnownHostsFile <OWN>\n", "", web, true},
		{"strict in the second pass", "Match final host web\nStrictHostKeyChecking yes\nMatch all\n", "", web, false},
		{"a second pass alone", "Match final host web\nBatchMode yes\nMatch all\n", "", web, true},
		{"strict for a name that DNS has not chosen", domains + "Host *.<B>\nStrictHostKeyChecking yes\nHost *\n", "", web, false},
		{"saved, and strict for such a name", domains + "Host *.<B>\nStrictHostKeyChecking yes\nHost *\n", "web <KEY>", web, true},
		{"strict for the HostName of an option", "Match final host *.test\nStrictHostKeyChecking yes\nMatch all\n", "", Settings{Host: "web", Options: []string{"HostName=web.test"}}, false},
		{"strict for an address that is blocked", "Host web\nKnownHostsCommand /bin/sh -c \"echo web <OTHER>\"\n" + away, "", roaming, false},
		{"a first address that DNS doesn't know", domains + "CanonicalizeFallbackLocal no\n", "", roaming, true},
		{"a pin, weakened only for the connection", weakLater, "", Settings{Host: "web", HostKeys: []string{otherKey}}, false},
		{"a stranger beside a strict and a saved address", strictFirst, "192.0.2.1 <OTHER>", three, false},
		{"the node beside a strict and a saved address", strictFirst, "192.0.2.1 <KEY>", three, true},
		{"a stranger behind a proxy of the second pass", "CanonicalizeHostname yes\n" + domains + "Match final all\n", "web.<A> <OTHER>", web, false},
		{"a stranger as jump host, with domains for its user", "Match user jump\n" + domains + "Host web\nProxyJump jump@gw\nHost *\n", "gw.<A> <OTHER>", web, false},
		{"strict for a port", "Match exec \"test %p = 2222\"\nStrictHostKeyChecking yes\nMatch all\n", "[web]:2222 <KEY>", Settings{Host: "web", Options: []string{"Port=2222"}}, false},
		{"a list of revoked keys for a name that DNS has not chosen", domains + listFor("*.<A>"), "web.<A> <KEY>", web, false},
		{"such a list and a pin", domains + listFor("*.<A>"), "", pinned, false},
		{"a list without the pin", domains + "Host *.<A>\nRevokedHostKeys /dev/null\nHost *\n", "", pinned, true},
		{"a file that revokes a pin under such a name", domains + "Host *.<A>\nUserKnownHostsFile <REVOKES>\nHost *\n", "", pinned, false},
		{"a list of revoked keys for an address that is blocked", listFor("web") + away, "web <KEY>", roaming, false},
		{"no certificate at a port, and an authority without one", "Port 2222\n", "@cert-authority web <OTHER>", web, false},
		{"a jump host that is strict only once in a chain", "Host web\nProxyJump one@gw:2222,two@gw\nMatch user one\nStrictHostKeyChecking yes\nMatch all\n", "", web, false},
		{"strict for such a name and the original one", domains + "Match originalhost web host *.<A>\nStrictHostKeyChecking yes\nMatch all\n", "", web, false},
		{"an option's file", "UserKnownHostsFile /dev/null\n", "", ownFile, true},
		{"an option's file, and one that revokes", "UserKnownHostsFile <REVOKES>\n", "", ownFile, false},
		{"an option's empty file", "", "", emptyFile, true},
		{"that file and a strict ssh", "Match final all\nStrictHostKeyChecking yes\nMatch all\n", "", emptyFile, false},
		{"that file and a command with another key", "Match final all\nKnownHostsCommand /bin/sh -c \"echo web <OTHER>\"\nMatch all\n", "", emptyFile, false},
		{"that file and a global one with another key", "Match final all\nGlobalKnownHostsFile <FOREIGN>\nMatch all\n", "", emptyFile, false},
		{"that file and a global one with the key", "Match final all\nStrictHostKeyChecking yes\nGlobalKnownHostsFile <OWN>\nMatch all\n", "", emptyFile, true},
		{"a command and its key", "KnownHostsCommand /bin/sh -c \"echo web <KEY>\"\n", "", web, true},
		{"a command and an older key", "KnownHostsCommand /bin/sh -c \"echo web <OTHER>\"\n", "web <KEY>", web, false},
		{"a command and a revoked key", "KnownHostsCommand /bin/sh -c \"echo web <KEY>\"\n", "@revoked db <KEY>", web, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h, state := newReinstalled(t), t.TempDir()
			key := h.install(t)
			keys := strings.NewReplacer("<KEY>", key, "<OWN>", quoted(write(t, "web "+key+"\n")), "<REVOKES>", quoted(write(t, "@revoked db "+key+"\n")),
				"<FOREIGN>", quoted(write(t, "web "+otherKey+"\n")), "<LIST>", quoted(write(t, key+"\n")), "<OTHER>", otherKey, "<A>", strings.Repeat("a", 64), "<B>", strings.Repeat("b", 64))
			file := state + "/deploy-ssh/known_hosts"
			if err := errors.Join(os.Mkdir(state+"/deploy-ssh", 0o700), os.WriteFile(file, []byte(keys.Replace(tt.saved)+"\n"), 0o600)); err != nil {
				t.Fatal(err)
			}
			c, s := client(t), tt.settings
			fill := func(texts []string) (filled []string) {
				for _, text := range texts {
					filled = append(filled, keys.Replace(text))
				}
				return filled
			}
			s.Options, s.HostKeys = fill(s.Options), fill(s.HostKeys)
			c.Local.Env = append(os.Environ(), "XDG_STATE_HOME="+state)
			s.User, s.ClientConfig = "root", write(t, keys.Replace(tt.config)+h.proxy())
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

// certify makes the host show its key in a certificate, of which that key is the authority.
func (h *reinstalled) certify(t *testing.T, name string) {
	h.show(t, &ssh.Certificate{ValidPrincipals: []string{name}, ValidBefore: ssh.CertTimeInfinity})
}

func (h *reinstalled) show(t *testing.T, certificate *ssh.Certificate) {
	own := *h.signer.Load()
	certificate.Key, certificate.CertType = own.PublicKey(), ssh.HostCert
	signed := certificate.SignCert(rand.Reader, own)
	certified, err := ssh.NewCertSigner(certificate, own)
	if err = errors.Join(signed, err); err != nil {
		t.Fatal(err)
	}
	h.signer.Store(&certified)
}

// ssh reads its files at each connection. If it knows no authority for a certificate, it also looks the key up without the port.
func TestOnlyTheSavedKeyCounts(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	for _, attack := range []string{"a certificate", "a certificate and a global file", "a later key"} {
		h, state := newReinstalled(t), t.TempDir()
		key, file, name := h.install(t), state+"/deploy-ssh/known_hosts", fmt.Sprintf("[127.0.0.1]:%d ", h.port)
		save := func(line string) {
			if err := errors.Join(os.MkdirAll(state+"/deploy-ssh", 0o700), os.WriteFile(file, []byte(name+otherKey+"\n"+line+"\n"), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		save("127.0.0.1 " + key)
		s := Settings{Host: "127.0.0.1", User: "root", Options: []string{fmt.Sprint("Port=", h.port)}}
		if strings.Contains(attack, "global") {
			s.ClientConfig = write(t, "GlobalKnownHostsFile "+quoted(file)+"\n")
		}
		id, err := clientWith(t, "XDG_STATE_HOME="+state).Prepare(t.Context(), "web1", s)
		if err != nil {
			t.Fatal(err)
		}
		if attack == "a later key" {
			save(name + key)
		} else {
			h.certify(t, "127.0.0.1")
		}
		conn, err := id.Connect(t.Context())
		if err == nil {
			conn.Close()
		}
		if h.logins.Load() > 0 || !strings.Contains(fmt.Sprint(err), "a different key than the saved one") {
			t.Errorf("%s: %d logins, %v", attack, h.logins.Load(), err)
		}
	}
}

// An authority for one domain may have certified another domain's machine under the same short name.
func TestAuthorityKeepsToItsNames(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen", "bash")
	domain := strings.Repeat("a", 64)
	for _, tt := range []struct {
		pattern, port, saved string
		login                bool
	}{
		{"*." + domain, "22", "", false}, {"*." + domain, "2222", "", false}, {"*,!web", "22", "", false},
		{"*", "22", "", true}, {"web*", "2222", "", true}, {"*", "22", "web." + domain + " " + otherKey + "\n", true},
	} {
		h := newReinstalled(t)
		known := write(t, tt.saved+"@cert-authority "+tt.pattern+" "+h.install(t)+"\n")
		h.certify(t, "web")
		c := clientWith(t, "XDG_STATE_HOME="+t.TempDir())
		system := write(t, "CanonicalizeHostname always\nCanonicalDomains "+domain+"\nPort "+tt.port+"\nUserKnownHostsFile "+quoted(known)+"\n"+h.proxy())
		c.system.path = quoted(system)
		id, err := c.Prepare(t.Context(), "web1", Settings{Host: "web", User: "root"})
		if err != nil {
			t.Fatal(err)
		}
		conn, err := id.Connect(t.Context())
		if err == nil {
			conn.Close()
		}
		if logins := h.logins.Load(); (logins > 0) != tt.login || !tt.login && !strings.Contains(fmt.Sprint(err), "DNS has chosen the name") {
			t.Errorf("%+v: %d logins, %v", tt, logins, err)
		}
	}
}

func TestFilesWithBlanks(t *testing.T) {
	exists := func(file string) bool { return file == "/k h" || file == "/a" || file == "/two  blanks" }
	want := []string{"/a", "/k h", "/missing", "/two  blanks"}
	if got := split(strings.Join(want, " "), exists); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDNSAvoidsNoPinOfAJumpHost(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	domain := strings.Repeat("a", 64)
	config := write(t, "CanonicalizeHostname always\nCanonicalDomains "+domain+"\nHost bastion\nHostName gw\n")
	for host, pinned := range map[string]bool{"gw": true, "gw." + domain: true, "gw.test": false} {
		id := prepared(t, Settings{Host: "192.0.2.1", HostKeys: []string{anyKey}, ClientConfig: config, Options: []string{"ProxyJump=bastion"},
			OtherPins: slices.Values([]Settings{{Host: host, HostKeys: []string{otherKey}}})})
		if got := id.checked[0].pin.keys; (got != nil) != pinned {
			t.Errorf("with a pin for %s, the jump host has %q", host, got)
		}
	}
	id := prepared(t, Settings{Host: "192.0.2.1", HostKeys: []string{anyKey}, ClientConfig: config, Options: []string{"ProxyJump=gw." + domain + "."},
		OtherPins: slices.Values([]Settings{{Host: "gw." + domain, HostKeys: []string{otherKey}}})})
	if id.checked[0].pin.keys == nil {
		t.Error("a jump host whose name keeps its dot has no pin")
	}
}

func TestKeysThatOthersMayAccept(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	h := newReinstalled(t)
	key := h.install(t)
	c, err := h.connect(t, nil, Settings{HostKeys: []string{key}, Options: []string{"GlobalKnownHostsFile=" + quoted(write(t, "@revoked db "+revokedKey+"\n"))}})
	if err != nil {
		t.Fatal(err)
	}
	if got := c.identity.Vouched([]string{otherKey, key + " root@web"}); !slices.Equal(got, []string{key}) {
		t.Errorf("with the key that the host has shown: %q", got)
	}
	if got := c.identity.Vouched([]string{revokedKey + " root@web", otherKey}); !slices.Equal(got, []string{otherKey}) {
		t.Errorf("without it: %q", got)
	}
}

func TestWhyACertificateDoesNotCount(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh", "ssh-keygen")
	for _, tt := range []struct {
		says        string
		certificate *ssh.Certificate
	}{
		{"it shows no certificate", nil},
		{"has expired", &ssh.Certificate{ValidPrincipals: []string{"127.0.0.1"}, ValidBefore: 1}},
		{"is not valid yet", &ssh.Certificate{ValidPrincipals: []string{"127.0.0.1"}, ValidAfter: 1 << 40, ValidBefore: ssh.CertTimeInfinity}},
		{"is not for this name", &ssh.Certificate{ValidPrincipals: []string{"db"}, ValidBefore: ssh.CertTimeInfinity}},
		{"is from another authority", &ssh.Certificate{ValidPrincipals: []string{"127.0.0.1"}, ValidBefore: ssh.CertTimeInfinity}},
	} {
		h := newReinstalled(t)
		if tt.certificate != nil {
			h.show(t, tt.certificate)
		}
		_, err := h.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, Settings{Options: []string{"UserKnownHostsFile=" + quoted(write(t, "@cert-authority * "+otherKey+"\n"))}})
		if !strings.Contains(fmt.Sprint(err), tt.says) {
			t.Errorf("want %q, got %v", tt.says, err)
		}
	}
}

// A guest behind its own host has that host's name.
func TestJumpHostGetsNoOptionInTheSecondPass(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh")
	id := prepared(t, Settings{Host: "Web", Options: []string{"Port=2222", "ProxyJump=gw"}, ClientConfig: write(t, "Host gw\nHostName Web\nMatch final all\n")})
	lower := prepared(t, Settings{Host: "web", Options: id.Settings.Options, ClientConfig: id.Settings.ClientConfig})
	for _, id := range []*Identity{id, lower} {
		if e, err := id.config().askHop(t.Context(), id.Hops[0]); err != nil || len(id.Hops) != 1 || e.Get("port") != "22" || id.Effective.Get("port") != "2222" {
			t.Errorf("%s has the port %s, and its jump hosts %v have %s: %v", id.Settings.Host, id.Effective.Get("port"), id.Hops, e.Get("port"), err)
		}
	}
}
