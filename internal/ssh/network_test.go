package ssh

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sourcegraph/conc"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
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
