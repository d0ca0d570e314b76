package ssh

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sourcegraph/conc"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// grab is a host that opens every kind of channel to the real ssh during its first session. It returns what ssh
// offered or accepted.
func grab(line net.Conn, config *ssh.ServerConfig, socket string) (got []string) {
	host, channels, requests, err := ssh.NewServerConn(line, config)
	if err != nil {
		return []string{err.Error()}
	}
	var granting conc.WaitGroup
	defer granting.Wait()
	granting.Go(func() {
		for r := range requests {
			_ = r.Reply(true, nil)
		}
	})
	type address struct {
		Host string
		Port uint32
	}
	from := ssh.Marshal(address{"127.0.0.1", 1})
	for channel := range channels {
		session, asked, _ := channel.Accept()
		for r := range asked {
			if _ = r.Reply(true, nil); r.Type == "exec" {
				break
			} else if strings.Contains(r.Type, "agent") {
				got = append(got, "an offer of the agent")
			} else if r.Type == "env" {
				got = append(got, "a variable")
			}
		}
		for kind, data := range map[string][]byte{
			"auth-agent@openssh.com": nil, "session": nil, "x11": from,
			"forwarded-tcpip":                   append(ssh.Marshal(address{"localhost", 9000}), from...),
			"direct-tcpip":                      slices.Concat(from, from),
			"forwarded-streamlocal@openssh.com": ssh.Marshal(struct{ Path, Reserved string }{Path: socket}),
		} {
			if _, _, err := host.OpenChannel(kind, data); err == nil {
				got = append(got, kind)
			}
		}
		_ = session.Close()
	}
	slices.Sort(got)
	return got
}

func TestHostAsksForForwards(t *testing.T) {
	tooltest.Need(t, "ssh", "ssh-keygen")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runs, err := NewRunDir(func(string) string { return "" })
	must(err)
	defer func() { _ = runs.Close() }()
	// One socket stands for the agent, the display and a service.
	socket := filepath.Join(runs.Path, "s")
	inside, err := net.Listen("unix", socket)
	must(err)
	var work conc.WaitGroup
	defer work.Wait()
	defer inside.Close()
	work.Go(func() {
		for c, err := inside.Accept(); err == nil; c, err = inside.Accept() {
			_ = c.Close()
		}
	})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer listener.Close()
	signer, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	must(err)
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(signer)

	home := t.TempDir()
	must(os.Mkdir(home+"/.ssh", 0o700))
	must(os.WriteFile(home+"/.ssh/config", []byte("ForwardAgent yes\nForwardX11 yes\nSendEnv *\nRemoteForward 9000 "+socket+"\n"), 0o600))
	client := &Client{Local: child.Local{Env: append(os.Environ(), "HOME="+home, "SSH_AUTH_SOCK="+socket, "DISPLAY="+socket)}, Dir: runs}
	for option, want := range map[string][]string{
		"Compression=no":               nil,
		"Tunnel=no":                    nil,
		"ForwardAgent=yes":             {"an offer of the agent", "auth-agent@openssh.com"},
		"RemoteForward=9000 " + socket: {"forwarded-tcpip"},
	} {
		id, err := client.Prepare(t.Context(), "web", Settings{
			Host: "127.0.0.1", User: "root", HostKeys: []string{strings.TrimSpace(string(ssh.MarshalAuthorizedKey(signer.PublicKey())))},
			Options: []string{fmt.Sprint("Port=", listener.Addr().(*net.TCPAddr).Port), option},
		})
		must(err)
		grabbed := make(chan []string, 1)
		work.Go(func() {
			if line, err := listener.Accept(); err == nil {
				grabbed <- grab(line, config, socket)
			}
		})
		conn, err := id.Connect(t.Context())
		must(err)
		_, err = conn.Session(t.Context(), remote.Session{Command: "true", Stdin: io.NopCloser(strings.NewReader("")), Stdout: io.Discard, Stderr: io.Discard})
		conn.Close()
		if got := <-grabbed; err != nil || !slices.Equal(got, want) {
			t.Errorf("with %s the host got %q, want %q (%v)", option, got, want, err)
		}
	}
}

// The real ssh says whether it would hand the agent and a Kerberos ticket to the node, and to its jump host.
func TestWhoGetsCredentials(t *testing.T) {
	tooltest.Need(t, "ssh", "ssh-keygen")
	c, home := client(t), t.TempDir()
	c.Local.Env = append(c.Local.Env, "HOME="+home)
	file, open := home+"/.ssh/config", []string{"ForwardAgent=yes", "GSSAPIDelegateCredentials=yes"}
	if err := errors.Join(os.Mkdir(home+"/.ssh", 0o700), os.WriteFile(file, []byte(strings.Join(open, "\n")), 0o600)); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		Settings
		node string
	}{
		"the user's own file": {Settings{}, "no"},
		"the node's options":  {Settings{Options: open}, "yes"},
		"the operator's file": {Settings{ClientConfig: file}, "yes"},
		"an untrusted map":    {Settings{ClientConfig: file, Untrusted: true}, "no"},
	} {
		tt.Host, tt.HostKeys, tt.Options = "web", []string{anyKey}, append(tt.Options, "ProxyJump=gw")
		id, err := c.Prepare(t.Context(), "web", tt.Settings)
		if err != nil {
			t.Fatal(err)
		}
		for host, want := range map[string]string{"web": tt.node, "gw": "no"} {
			e, err := c.ask(t.Context(), "-F", id.file("config"), "--", host)
			// An ssh without Kerberos prints nothing about it.
			if agent, ticket := e.Get("forwardagent"), e.Get("gssapidelegatecredentials"); agent != want || ticket != want && ticket != "" {
				t.Errorf("%s, %s: agent %q, ticket %q, want %s (%v)", name, host, agent, ticket, want, err)
			}
		}
	}
}

// An alias of the map would otherwise file a known key under an address of its choice.
func TestUntrustedRunSavesNoKey(t *testing.T) {
	t.Parallel()
	for _, untrusted := range []bool{false, true} {
		s := Settings{Host: "web", User: "root", Check: Strict, Untrusted: untrusted, ClientConfig: write(t, "CheckHostIP yes\nUpdateHostKeys yes\n")}
		if got := prepared(t, s).Effective; (got.Get("checkhostip") == "no") != untrusted || (got.Get("updatehostkeys") == "false") != untrusted {
			t.Errorf("untrusted: %v; CheckHostIP %s, UpdateHostKeys %s", untrusted, got.Get("checkhostip"), got.Get("updatehostkeys"))
		}
	}
}

// A branch chooses where a name of the user's ssh_config leads.
func TestUntrustedHostGetsNoVariable(t *testing.T) {
	for _, untrusted := range []bool{false, true} {
		id := prepared(t, Settings{Host: "web1", User: "root", Untrusted: untrusted, ClientConfig: write(t, "SetEnv TOKEN=secret\n")})
		if got := id.Effective.Get("setenv"); strings.Contains(got, "secret") == untrusted {
			t.Errorf("untrusted: %v; ssh sends %q", untrusted, got)
		}
		// Only the operator's environment can give an untrusted map such options.
		id = prepared(t, Settings{Host: "web1", User: "root", Untrusted: untrusted, Options: []string{"SetEnv=TOKEN=secret", "ForwardAgent=yes"}})
		if got := id.Effective; strings.Contains(got.Get("setenv"), "secret") == untrusted || (got.Get("forwardagent") == "no") != untrusted {
			t.Errorf("untrusted: %v; with options, ssh sends %q and forwards the agent: %s", untrusted, got.Get("setenv"), got.Get("forwardagent"))
		}
	}
}
