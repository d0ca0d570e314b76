package ssh

import (
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sourcegraph/conc"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// leadTo carries a connection to a port on loopback, until one side ends it.
func leadTo(port int, near io.ReadWriteCloser) {
	far, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return
	}
	var work conc.WaitGroup
	work.Go(func() { _, _ = io.Copy(far, near); _ = far.Close() })
	work.Go(func() { _, _ = io.Copy(near, far); _ = near.Close() })
	work.Wait()
}

// Somebody at one address passes the question for the key on to the node, and takes the login.
func TestFirstLoginGetsTheComparedKey(t *testing.T) {
	node, stranger, dir := newReinstalled(t), newReinstalled(t), t.TempDir()
	var connections atomic.Int32
	lan := listening(t, func(line net.Conn) {
		if connections.Add(1) == 2 {
			leadTo(stranger.port, line)
		} else {
			leadTo(node.port, line)
		}
	})
	key := node.install(t)
	id := twoAddresses(t, dir, lan, node.port, Settings{Options: []string{"HashKnownHosts=yes"}})
	c, err := id.Connect(t.Context())
	if err == nil {
		c.Close()
	}
	if saved, _ := os.ReadFile(dir + "/known"); stranger.logins.Load() > 0 || len(saved) > 0 || !strings.Contains(fmt.Sprint(err), "changed between") {
		t.Fatalf("%v; the stranger got %d logins; saved: %s", err, stranger.logins.Load(), saved)
	}
	if c, err = id.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if saved, _ := os.ReadFile(dir + "/known"); !strings.HasPrefix(string(saved), "|1|") || !strings.Contains(string(saved), key) || len(c.Notes) > 0 {
		t.Errorf("saved %q, notes %q", saved, c.Notes)
	}
}

// No sshd opens a channel to an agent that no session has offered, so this jump host is our own.
func TestJumpHostGetsNoAgent(t *testing.T) {
	tooltest.Need(t, "ssh", "ssh-keygen")
	node, dir := newReinstalled(t), t.TempDir()
	var asked, opened atomic.Int32
	jump := listening(t, func(line net.Conn) {
		config := &ssh.ServerConfig{NoClientAuth: true}
		config.AddHostKey(*node.signer.Load())
		conn, channels, _, err := ssh.NewServerConn(line, config)
		if err != nil {
			return
		}
		for channel := range channels {
			asked.Add(1)
			if _, _, err := conn.OpenChannel("auth-agent@openssh.com", nil); err == nil {
				opened.Add(1)
			}
			_ = channel.Reject(ssh.ConnectionFailed, "No route to host")
		}
	})
	socket := client(t).Dir.Path + "/agent"
	agent, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	var work conc.WaitGroup
	defer work.Wait()
	defer agent.Close()
	work.Go(func() {
		for line, err := agent.Accept(); err == nil; line, err = agent.Accept() {
			_ = line.Close()
		}
	})
	if err := os.WriteFile(dir+"/config", []byte("ForwardAgent yes\nUserKnownHostsFile "+dir+"/known\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = node.connect(t, []string{"SSH_AUTH_SOCK=" + socket}, Settings{Host: "web1", ClientConfig: dir + "/config", Options: []string{fmt.Sprint("ProxyJump=127.0.0.1:", jump)}})
	if way, ok := errors.AsType[*remote.Error](err); !ok || way.Kind != remote.Unreachable || asked.Load() == 0 || opened.Load() > 0 {
		t.Errorf("the jump host asked for the agent %d times and got it %d times: %v", asked.Load(), opened.Load(), err)
	}
}

// jumping is a jump host with the present key of h, which leads each forward to a port. It counts its logins in h.
func jumping(t *testing.T, h *reinstalled, to int) int {
	return listening(t, func(line net.Conn) {
		config := &ssh.ServerConfig{NoClientAuth: true}
		config.AddHostKey(*h.signer.Load())
		_, channels, _, err := ssh.NewServerConn(line, config)
		if err != nil {
			return
		}
		h.logins.Add(1)
		for channel := range channels {
			if near, _, err := channel.Accept(); err == nil {
				leadTo(to, near)
			}
		}
	})
}

func TestJumpHostThatIsAPinnedNode(t *testing.T) {
	t.Parallel()
	node, gateway := newReinstalled(t), newReinstalled(t)
	key, port := gateway.install(t), jumping(t, gateway, node.port)
	at := fmt.Sprint("Port=", port)
	for name, tt := range map[string]struct {
		other   Settings
		jump    string
		refused bool
	}{
		"its key":                   {Settings{Host: "127.0.0.1", Options: []string{at}, HostKeys: []string{key}}, fmt.Sprint("127.0.0.1:", port), false},
		"a stranger":                {Settings{Host: "127.0.0.1", Options: []string{at}}, fmt.Sprint("127.0.0.1:", port), true},
		"one alias for both":        {Settings{Host: "gw"}, "gw", true},
		"the jump's alias":          {Settings{Host: "127.0.0.1", Options: []string{at}}, "gw", true},
		"the node's HostName":       {Settings{Host: "router", Options: []string{"HostName=127.0.0.1", at}}, "gw", true},
		"its host, with a HostName": {Settings{Host: "gw", Options: []string{"HostName=192.0.2.1"}}, "gw", true},
		"a HostName with %h":        {Settings{Host: "1", Options: []string{"HostName=127.0.0.%h", at}}, "gw", true},
		"a fallback in %h":          {Settings{Host: "9", Fallbacks: []string{"1"}, Options: []string{"HostName=127.0.0.%h", at}}, "gw", true},
		"a HostName in quotes":      {Settings{Host: "router", Options: []string{"hostname='127.0.0.1'", fmt.Sprintf(`port="%d"`, port)}}, "gw", true},
		"a fallback":                {Settings{Host: "router", Fallbacks: []string{"gw"}}, "gw", true},
		"no proxy":                  {Settings{Host: "gw", Options: []string{"ProxyCommand=none"}}, "gw", true},
		"no jump":                   {Settings{Host: "gw", Options: []string{"ProxyJump=none"}}, "gw", true},
		"another port":              {Settings{Host: "127.0.0.1"}, "gw", false},
		"another site":              {Settings{Host: "gw", Options: []string{"ProxyJump=far"}}, "gw", false},
		"another proxy":             {Settings{Host: "gw", Options: []string{"ProxyCommand=nc far 22"}}, "gw", false},
		"another host":              {Settings{Host: "router", Options: []string{at}}, "gw", false},
	} {
		home := t.TempDir()
		if err := os.WriteFile(home+"/config", fmt.Appendf(nil, "Host gw\nHostName 127.0.0.1\nPort %d\n", port), 0o600); err != nil {
			t.Fatal(err)
		}
		if tt.other.PinOrigin = "nodes.router.hostKey"; tt.other.HostKeys == nil {
			tt.other.HostKeys = []string{otherKey}
		}
		before := gateway.logins.Load()
		c, err := node.connect(t, []string{"HOME=" + home, "XDG_STATE_HOME=" + home}, Settings{
			Host: "web1", ClientConfig: home + "/config", Options: []string{"ProxyJump=" + tt.jump}, OtherPins: slices.Values([]Settings{tt.other}),
		})
		switch {
		case !tt.refused && (err != nil || len(c.Notes) > 0):
			t.Errorf("%s: %v, %+v", name, err, c)
		case tt.refused && (gateway.logins.Load() != before || !strings.Contains(fmt.Sprint(err), "change the pin in nodes.router.hostKey")):
			t.Errorf("%s: %d logins; %v", name, gateway.logins.Load()-before, err)
		}
	}
}

func TestPinsThatAJumpHostDoesNotGet(t *testing.T) {
	t.Parallel()
	node, gateway := newReinstalled(t), newReinstalled(t)
	key, port := gateway.install(t), jumping(t, gateway, node.port)
	for saved, untrusted := range map[string]bool{"@revoked * " + key: false, "* " + otherKey: true} {
		home := t.TempDir()
		if err := errors.Join(os.Mkdir(home+"/deploy-ssh", 0o700), os.WriteFile(home+"/deploy-ssh/known_hosts", []byte(saved+"\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err := node.connect(t, []string{"HOME=" + home, "XDG_STATE_HOME=" + home}, Settings{
			Host: "web1", Untrusted: untrusted, Options: []string{fmt.Sprint("ProxyJump=127.0.0.1:", port)},
			OtherPins: slices.Values([]Settings{{Host: "127.0.0.1", Options: []string{fmt.Sprint("Port=", port)}, HostKeys: []string{key}}}),
		})
		if way, ok := errors.AsType[*remote.Error](err); !ok || way.Kind != remote.HostKeyRefused || gateway.logins.Load() > 0 {
			t.Errorf("with %s: %d logins; %v", saved, gateway.logins.Load(), err)
		}
	}
}

func TestJumpHostGetsTheRevocationsWithThePin(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "ssh-keygen")
	t.Parallel()
	node, gateway, keys := newReinstalled(t), newReinstalled(t), t.TempDir()
	key, port := gateway.install(t), jumping(t, gateway, node.port)
	marked, listed, krl := keys+"/deploy-ssh.known_hosts", write(t, "# stolen\n"+key+" root@gateway\n"), keys+"/krl"
	if err := errors.Join(os.WriteFile(marked, []byte("@revoked * "+key+"\n"), 0o600), exec.Command("ssh-keygen", "-k", "-f", krl, listed).Run(),
		exec.Command("ssh-keygen", "-k", "-f", krl+"2", write(t, otherKey+"\n")).Run()); err != nil {
		t.Fatal(err)
	}
	own := write(t, "RevokedHostKeys "+quoted(write(t, otherKey+"\n"))+"\n")
	for _, tt := range []struct{ key, option, config, revokes string }{
		{key: keys + "/id", revokes: marked},
		{option: "UserKnownHostsFile=/dev/null " + marked, revokes: marked},
		{option: "UserKnownHostsFile=/dev/null\t" + marked, revokes: marked},
		{option: "GlobalKnownHostsFile=" + quoted(marked), revokes: marked},
		{option: "RevokedHostKeys=" + listed, revokes: "revoked by file"},
		{option: "RevokedHostKeys=" + listed, config: own, revokes: listed + " line 2"},
		{option: "RevokedHostKeys=" + krl, config: own, revokes: krl},
		{option: "RevokedHostKeys=" + krl + "2", config: own},
		{option: "RevokedHostKeys=" + krl + ".missing"},
		{option: "RevokedHostKeys=" + write(t, "#"+key+"\n"), config: own},
	} {
		other := Settings{Host: "127.0.0.1", HostKeys: []string{revokedKey, key}, Key: tt.key, Options: []string{fmt.Sprint("Port=", port), tt.option}}
		_, err := node.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, Settings{
			Host: "web1", Options: []string{fmt.Sprint("ProxyJump=127.0.0.1:", port)}, ClientConfig: tt.config, OtherPins: slices.Values([]Settings{other}),
		})
		if logins := gateway.logins.Swap(0); (logins > 0) != (tt.revokes == "") || !strings.Contains(fmt.Sprint(err), tt.revokes) {
			t.Errorf("with %+v: %d logins; %v", tt, logins, err)
		}
	}
}

// The node has a new pin and lists the stolen key, but the jump host can get that key from elsewhere.
func TestNodesListCoversAllKeysOfAJumpHost(t *testing.T) {
	t.Parallel()
	node, gateway := newReinstalled(t), newReinstalled(t)
	stolen, port := gateway.install(t), jumping(t, gateway, node.port)
	at := fmt.Sprint("Port=", port)
	renewed := Settings{Host: "127.0.0.1", HostKeys: []string{otherKey}, Options: []string{at, "RevokedHostKeys=" + write(t, stolen+"\n")}}
	own := "RevokedHostKeys /dev/null\n"
	for from, s := range map[string]Settings{
		"a first contact": {OtherPins: slices.Values([]Settings{renewed}), ClientConfig: write(t, "UserKnownHostsFile /dev/null\n")},
		"another node":    {ClientConfig: write(t, own), OtherPins: slices.Values([]Settings{renewed, {Host: "127.0.0.1", HostKeys: []string{stolen}, Options: []string{at}}})},
		"a file":          {OtherPins: slices.Values([]Settings{renewed}), ClientConfig: write(t, own+"UserKnownHostsFile "+quoted(write(t, "* "+stolen+"\n"))+"\n")},
	} {
		s.Host, s.Options = "web1", []string{fmt.Sprint("ProxyJump=127.0.0.1:", port)}
		_, err := node.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, s)
		if logins := gateway.logins.Swap(0); logins > 0 || !strings.Contains(fmt.Sprint(err), "revoked") {
			t.Errorf("from %s: %d logins; %v", from, logins, err)
		}
	}
}

// Both jump hosts have one name, and ssh takes one list for it.
func TestNodesListReplacesNoneOfAJumpHost(t *testing.T) {
	t.Parallel()
	node, pinned, stolen := newReinstalled(t), newReinstalled(t), newReinstalled(t)
	second := jumping(t, stolen, node.port)
	first := jumping(t, pinned, second)
	other := Settings{Host: "127.0.0.1", HostKeys: []string{pinned.install(t)}, Options: []string{fmt.Sprint("Port=", first), "RevokedHostKeys=" + write(t, otherKey+"\n")}}
	_, err := node.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, Settings{
		Host: "web1", ClientConfig: write(t, "Match user two\nRevokedHostKeys "+quoted(write(t, stolen.install(t)+"\n"))+"\n"),
		Options: []string{fmt.Sprintf("ProxyJump=one@127.0.0.1:%d,two@127.0.0.1:%d", first, second)}, OtherPins: slices.Values([]Settings{other}),
	})
	if pinned.logins.Load() == 0 || stolen.logins.Load() > 0 {
		t.Errorf("%d and %d logins; %v", pinned.logins.Load(), stolen.logins.Load(), err)
	}
}

func TestPinsOfAChain(t *testing.T) {
	t.Parallel()
	config := t.TempDir() + "/config"
	if err := os.WriteFile(config, []byte("Host c\nUserKnownHostsFile "+config+".known\nHost d\nStrictHostKeyChecking accept-new\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	behind := func(host, jump, key string) Settings {
		return Settings{Host: host, HostKeys: []string{key}, Options: []string{"ProxyJump=" + jump}}
	}
	id := prepared(t, Settings{Host: "web1", HostKeys: []string{otherKey}, ClientConfig: config, Options: []string{"ProxyJump=a,[fd77::13],c,d"}, OtherPins: slices.Values([]Settings{
		behind("fd77:0::13", "root@a:22", otherKey), behind("fd77::13", "elsewhere", revokedKey), behind("c", "a,[fd77::13]", otherKey), behind("d", "c", otherKey),
	})})
	if first, second := id.checked[0].pin.keys, id.checked[1].pin.keys; first != nil || !slices.Equal(second, []string{otherKey}) {
		t.Errorf("the jump hosts have the pins %q and %q", first, second)
	}
	if len(id.Notes) != 2 || !strings.Contains(id.Notes[0], "UserKnownHostsFile") || !strings.Contains(id.Notes[1], "d is weakened by StrictHostKeyChecking") {
		t.Errorf("notes: %q", id.Notes)
	}
}

func TestFirstKeyBehindAPinnedPortOfTheSameHost(t *testing.T) {
	t.Parallel()
	node, pinned, other, home := newReinstalled(t), newReinstalled(t), newReinstalled(t), t.TempDir()
	second := jumping(t, other, node.port)
	first := jumping(t, pinned, second)
	env, settings := []string{"HOME=" + home, "XDG_STATE_HOME=" + home}, Settings{
		Host: "web1", Options: []string{fmt.Sprintf("ProxyJump=127.0.0.1:%d,127.0.0.1:%d", first, second)},
		OtherPins: slices.Values([]Settings{{Host: "127.0.0.1", Options: []string{fmt.Sprint("Port=", first)}, HostKeys: []string{pinned.install(t)}}}),
	}
	c, err := node.connect(t, env, settings)
	if err != nil {
		t.Fatal(err)
	}
	if notes := c.identity.Notes; !strings.Contains(strings.Join(notes, "\n"), "weakened by another jump host") {
		t.Errorf("notes: %q", notes)
	}
	other.install(t)
	if _, err := node.connect(t, env, settings); err == nil || other.logins.Load() != 1 {
		t.Errorf("with another key: %v, %d logins", err, other.logins.Load())
	}
}

// turncoat shows its key in another certificate at each exchange of keys.
type turncoat struct {
	ssh.Signer
	certificates [2]*ssh.Certificate
	exchanges    atomic.Int32
}

// newTurncoat fills both certificates with a name.
func newTurncoat(t *testing.T, name string) *turncoat {
	s := &turncoat{Signer: *newReinstalled(t).signer.Load()}
	for i := range s.certificates {
		s.certificates[i] = &ssh.Certificate{Key: s.Signer.PublicKey(), CertType: ssh.HostCert, KeyId: name, ValidPrincipals: slices.Repeat([]string{"WEB3"}, 250), ValidBefore: ssh.CertTimeInfinity}
		if err := s.certificates[i].SignCert(rand.Reader, s.Signer); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *turncoat) PublicKey() ssh.PublicKey { return s.certificates[s.exchanges.Load()%2] }

func (s *turncoat) Sign(random io.Reader, data []byte) (*ssh.Signature, error) {
	s.exchanges.Add(1)
	return s.Signer.Sign(random, data)
}

// serve renews the session's keys until ssh ends, or has borne that 20 times.
func (s *turncoat) serve(line net.Conn) {
	config := &ssh.ServerConfig{NoClientAuth: true}
	config.AddHostKey(s)
	config.RekeyThreshold = 1024
	conn, _, _, err := ssh.NewServerConn(line, config)
	for err == nil && s.exchanges.Load() < 20 {
		_, _, err = conn.SendRequest("x", true, make([]byte, 1024))
	}
	_ = line.Close()
}

// Some versions of ssh would save the key under a name from the certificates.
func TestOneKeyForEachConnection(t *testing.T) {
	t.Parallel()
	for _, jumps := range []bool{false, true} {
		s, home := newTurncoat(t, "WEB3"), t.TempDir()
		host, settings := &reinstalled{port: listening(t, s.serve)}, Settings{Host: "web1"}
		if jumps {
			host.port, settings.Options = 1, []string{fmt.Sprint("ProxyJump=127.0.0.1:", host.port)}
		}
		if c, err := host.connect(t, []string{"HOME=" + home, "XDG_STATE_HOME=" + home}, settings); err == nil {
			<-c.master.Load().done
		}
		saved, _ := os.ReadFile(home + "/deploy-ssh/known_hosts")
		if n := s.exchanges.Load(); n != 2 || strings.Count(string(saved), "\n") != 1 {
			t.Errorf("as a jump host %v: %d exchanges of keys; saved:\n%s", jumps, n, saved)
		}
	}
}

// ssh rejects these keys before it looks them up.
func TestShortKeyIsNotOffline(t *testing.T) {
	t.Setenv("GODEBUG", "rsa1024min=0")
	for bits, options := range map[int][]string{1024: {"RequiredRSASize=2048"}, 768: nil} {
		key, err := rsa.GenerateKey(rand.Reader, bits)
		if err != nil {
			t.Fatal(err)
		}
		signer, err := ssh.NewSignerFromKey(key)
		if err != nil {
			t.Fatal(err)
		}
		host := newReinstalled(t)
		host.signer.Store(&signer)
		_, err = host.connect(t, nil, Settings{HostKeys: []string{otherKey}, Options: append(options, "HostKeyAlgorithms=rsa-sha2-256")})
		if way, ok := errors.AsType[*remote.Error](err); !ok || !way.Awake || !strings.Contains(way.Words, "Invalid key length") {
			t.Errorf("%d bits: %#v", bits, err)
		}
	}
}

func TestHugeCertificateIsNotOffline(t *testing.T) {
	t.Parallel()
	host := &reinstalled{port: listening(t, newTurncoat(t, strings.Repeat("a", 110_000)).serve)}
	_, err := host.connect(t, nil, Settings{HostKeys: []string{otherKey}})
	if way, ok := errors.AsType[*remote.Error](err); !ok || way.Kind == remote.Unreachable && !way.Awake {
		t.Errorf("%#v", err)
	}
}

// mocking is a jump host whose banner is ssh's refusal of a key. It stalls or refuses each forward, and counts its logins.
func mocking(t *testing.T, stalls bool, logins *atomic.Int32) string {
	config := &ssh.ServerConfig{NoClientAuth: true, BannerCallback: func(ssh.ConnMetadata) string { return "Host key verification failed.\r\n" }}
	config.AddHostKey(newSigner(t))
	return fmt.Sprint("ProxyJump=127.0.0.1:", listening(t, func(line net.Conn) {
		_, channels, _, err := ssh.NewServerConn(line, config)
		if err != nil {
			return
		}
		logins.Add(1)
		for channel := range channels {
			if !stalls {
				_ = channel.Reject(ssh.ConnectionFailed, "Connection refused")
			}
		}
	}))
}

func TestJumpHostThatStallsAndMocks(t *testing.T) {
	t.Parallel()
	for _, stalls := range []bool{true, false} {
		var logins atomic.Int32
		id := prepared(t, Settings{Host: "web1", Options: []string{mocking(t, stalls, &logins)}})
		if stalls {
			id.client.LoginTimeout = 5 * time.Second
		}
		quoted := func(err error) {
			var failed *remote.Error
			if !errors.As(err, &failed) || failed.Kind != remote.Unreachable || !strings.Contains(err.Error(), `said: "Host key verification failed.`) {
				t.Errorf("stalls %v: %v", stalls, err)
			}
		}
		_, err := id.ShowHostKeys(t.Context())
		quoted(err)
		logins.Store(0)
		var all conc.WaitGroup
		for range 2 {
			all.Go(func() {
				c, err := id.dialer().apart()
				if err == nil {
					err = c.open(t.Context(), false)
				}
				quoted(err)
			})
		}
		all.Wait()
		if stalls && logins.Load() > 2 {
			t.Errorf("two nodes that used all their time had %d tries", logins.Load())
		}
	}
}
