package ssh

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// anyKey is a host key that no host has.
const anyKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1ZbXpGmEmQxZxXg5sQ1oFyqFz7d3SgQeFhR5V3aB1c"

// Nothing in the user's own files lets a host in without a key that we trust, whatever the ssh
// at hand knows to put in the place of one: neither the node nor its jump host, pinned or not.
func TestNothingReplacesTheHostKey(t *testing.T) {
	t.Parallel()
	openings := map[string]string{
		"NoHostAuthenticationForLocalhost yes": "no", "VerifyHostKeyDNS yes": "false", "KnownHostsCommand /bin/cat /x": "/bin/sh ",
		"GSSAPIKeyExchange yes": "no",
	}
	for name, pins := range map[string][]string{"pinned": {anyKey}, "first use": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			id := prepared(t, Settings{Host: "web1", User: "root", HostKeys: pins, Options: []string{"ProxyJump=gw"}})
			for line, want := range openings {
				keyword, _, _ := strings.Cut(strings.ToLower(line), " ")
				if _, words := gather(t, "-F", "none", "-o", strings.Replace(line, " ", "=", 1), "--", "web1"); words != "" {
					t.Logf("this ssh refuses %q: %s", line, words)
					continue
				}
				// The line stands where ssh reads the user's own file.
				text := regexp.MustCompile(`Include .*/\.ssh/config"?\n`).ReplaceAllLiteralString(id.Config, line+"\n")
				if text == id.Config {
					t.Fatal("the configuration doesn't read the user's own")
				}
				path := id.file("opened")
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				for _, host := range []string{"web1", "gw"} {
					if got := effective(t, path, host)[keyword]; !strings.HasPrefix(got, want) {
						t.Errorf("%s in the user's file: %s has %s %q, want %q", line, host, keyword, got, want)
					}
				}
			}
		})
	}
}

// An option of the operator wins, and a note names it.
func TestSubstitutesOfTheOperator(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "ssh")
	t.Parallel()
	if _, words := gather(t, "-F", "none", "-o", "GSSAPIKeyExchange=yes", "--", "web1"); words != "" {
		t.Skipf("this ssh has no Kerberos key exchange: %s", words)
	}
	const want = "GSSAPIKeyExchange yes (options[0])"
	s := Settings{Host: "web1", User: "root", HostKeys: []string{anyKey}, Options: []string{"GSSAPIKeyExchange=yes"}}
	if id := prepared(t, s); !slices.Equal(id.Weakened, []string{want}) {
		t.Errorf("the pin is weakened by %q, want %q", id.Weakened, want)
	}
	s.HostKeys = nil
	if id := prepared(t, s); !strings.Contains(strings.Join(id.Notes, "\n"), want) {
		t.Errorf("without a pin the notes are %q, want one with %q", id.Notes, want)
	}
}

// So it is for a jump host.
func TestUncheckedJumpHostIsSaid(t *testing.T) {
	t.Parallel()
	config := write(t, "Host gw\n StrictHostKeyChecking no\n NoHostAuthenticationForLocalhost yes\n")
	id := prepared(t, Settings{Host: "web1", User: "root", HostKeys: []string{anyKey}, Options: []string{"ProxyJump=gw"}, ClientConfig: config})
	want := fmt.Sprintf("ssh may log in to the jump host gw despite an unknown key, because of NoHostAuthenticationForLocalhost yes (client configuration %s), StrictHostKeyChecking no", config)
	if notes := strings.Join(id.Notes, "\n"); !strings.Contains(notes, want) || id.Weakened != nil {
		t.Errorf("the notes are %q, want %q; the pin is weakened by %q", notes, want, id.Weakened)
	}
	id = prepared(t, Settings{Host: "web1", User: "root", Options: []string{"ProxyJump=gw", "StrictHostKeyChecking=no"}})
	if notes := strings.Join(id.Notes, "\n"); strings.Contains(notes, "jump host") {
		t.Errorf("the node's own option is taken for the jump host's: %q", notes)
	}
}

// An ssh without the patch refuses a configuration with its keyword, and so must not get one.
func TestSSHWithoutSubstitutes(t *testing.T) {
	t.Parallel()
	c := client(t)
	bin := t.TempDir()
	script := fmt.Sprintf(`#!/bin/sh
config=
for a; do
	case $a in *GSSAPI*) echo 'command-line: line 0: Bad configuration option: gssapikeyexchange' >&2; exit 255 ;; esac
	[ "$last" != -F ] || config=$a
	last=$a
done
if grep -qi GSSAPIKeyExchange "$config" 2>/dev/null; then
	echo "$config: line 1: Bad configuration option: gssapikeyexchange" >&2
	exit 255
fi
PATH=%s exec ssh "$@"
`, os.Getenv("PATH"))
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	c.Local.Env = append(c.Local.Env, "PATH="+bin+":"+os.Getenv("PATH"))
	if _, err := c.Prepare(t.Context(), "web1", Settings{Host: "web1", HostKeys: []string{anyKey}}); err != nil {
		t.Error(err)
	}
	// An ssh that fails for another reason has not said no.
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte("#!/bin/sh\necho 'out of memory' >&2; exit 255\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	again := client(t)
	again.Local.Env = c.Local.Env
	if _, err := again.substitutes(t.Context()); err == nil {
		t.Error("a failure is taken for an ssh that doesn't know the keyword")
	}
}

// kerberos is a realm with an sshd that takes its tickets and exchanges keys by them.
type kerberos struct {
	port int
	log  string
	env  []string
}

// newKerberos starts a real one on loopback; the user has a ticket.
func newKerberos(t *testing.T) kerberos {
	t.Helper()
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin:/sbin")
	for _, program := range []string{"krb5kdc", "kdb5_util", "kadmin.local", "kinit", "sshd", "unshare"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%v (Debian: krb5-kdc krb5-admin-server krb5-user openssh-server)", err)
		}
	}
	if os.Getuid() != 0 {
		t.Skip("it takes root")
	}
	tooltest.Need(t, "ssh", "ssh-keygen")
	dir := t.TempDir()
	port := func() int {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().(*net.TCPAddr).Port
	}
	kdc, sshd := port(), port()
	put := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	env := []string{
		"KRB5_CONFIG=" + put("krb5.conf", fmt.Sprintf(`[libdefaults]
 default_realm = TEST
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
[realms]
 TEST = {
  kdc = 127.0.0.1:%d
 }
[domain_realm]
 localhost = TEST
`, kdc)),
		"KRB5_KDC_PROFILE=" + put("kdc.conf", fmt.Sprintf(`[kdcdefaults]
 kdc_ports = %[1]d
 kdc_tcp_ports = %[1]d
[realms]
 TEST = {
  database_name = %[2]s/principal
  key_stash_file = %[2]s/stash
  acl_file = %[2]s/acl
 }
`, kdc, dir)),
		"KRB5CCNAME=FILE:" + dir + "/tickets", "KRB5_KTNAME=" + dir + "/keytab",
	}
	run := func(stdin string, args ...string) {
		t.Helper()
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env, cmd.Stdin = append(os.Environ(), env...), strings.NewReader(stdin)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	start := func(port int, args ...string) {
		t.Helper()
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Env = append(os.Environ(), env...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
		for t.Context().Err() == nil {
			if line, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
				_ = line.Close()
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	run("", "kdb5_util", "-r", "TEST", "create", "-s", "-P", "master")
	run("", "kadmin.local", "-r", "TEST", "-q", "addprinc -pw secret root")
	run("", "kadmin.local", "-r", "TEST", "-q", "addprinc -randkey host/localhost")
	run("", "kadmin.local", "-r", "TEST", "-q", "ktadd -k "+dir+"/keytab host/localhost")
	start(kdc, "krb5kdc", "-n", "-r", "TEST")
	run("secret\n", "kinit", "root")
	run("", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", dir+"/hostkey")
	if err := os.MkdirAll("/run/sshd", 0o755); err != nil {
		t.Fatal(err)
	}
	program, _ := exec.LookPath("sshd") // which wants its absolute path
	start(sshd, program, "-D", "-E", dir+"/log", "-f", put("sshd.conf", fmt.Sprintf(`Port %d
ListenAddress 127.0.0.1
HostKey %s/hostkey
GSSAPIAuthentication yes
GSSAPIKeyExchange yes
GSSAPIStrictAcceptorCheck no
PermitRootLogin yes
PidFile none
`, sshd, dir)))
	return kerberos{port: sshd, log: dir + "/log", env: env}
}

// With a ticket and a user's own GSSAPIKeyExchange, a host with another key than the pinned
// one gets no login. With the operator's it gets one, and the pin counts as weakened.
func TestKerberosDoesNotReplaceAPin(t *testing.T) {
	k := newKerberos(t)
	bin := t.TempDir()
	// The user's own file is found by the user's entry in passwd(5), so he gets a home of his own.
	wrapper := fmt.Sprintf(`#!/bin/sh
exec unshare -m --propagation private sh -c '
	home=$(getent passwd 0 | cut -d: -f6)
	mount -t tmpfs none "$home" && mkdir -m 700 "$home/.ssh" &&
	printf "GSSAPIKeyExchange yes\nGSSAPIAuthentication yes\n" >"$home/.ssh/config" && PATH=%s exec ssh "$@"' ssh "$@"
`, os.Getenv("PATH"))
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(wrapper), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		options []string
		login   bool
	}{
		"the user's own file": {nil, false},
		"the node's options":  {[]string{"GSSAPIKeyExchange=yes"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := client(t)
			c.Local.Env = append(append(c.Local.Env, k.env...), "PATH="+bin+":"+os.Getenv("PATH"))
			id, err := c.Prepare(t.Context(), "web1", Settings{
				Host: "localhost", User: "root", HostKeys: []string{anyKey}, Options: append([]string{fmt.Sprintf("Port=%d", k.port)}, tt.options...),
			})
			if err != nil {
				t.Fatal(err)
			}
			conn, err := id.Connect(t.Context())
			var refused *remote.Error
			if tt.login {
				if err != nil {
					t.Fatalf("%v: the test proves nothing", err)
				}
				conn.Close()
				if len(id.Weakened) != 1 {
					t.Errorf("weakened by %q, want the key exchange", id.Weakened)
				}
				return
			}
			if err == nil {
				conn.Close()
			}
			if !errors.As(err, &refused) || refused.Kind != remote.HostKeyRefused {
				log, _ := os.ReadFile(k.log)
				t.Errorf("a host with a different key than the pinned one: %v, want its key refused\n%s", err, log)
			}
		})
	}
}
