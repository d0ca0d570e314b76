// Command tailnetssh is an SSH server for a host of the rig that starts commands as Tailscale SSH does on NixOS
// (ssh/tailssh/incubator.go there). Without a terminal, a command stays in the process group of the server, and of the
// end of its session it hears only the end of its input. Like tailscaled, the server exits with 0 on SIGTERM, so
// systemd doesn't start it again. It lets in the keys that sshd accepts for root, and forwards nothing.
//
//	tailnetssh PORT
package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/crypto/ssh"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: tailnetssh PORT")
	}
	text, err := os.ReadFile("/etc/ssh/ssh_host_ed25519_key")
	if err != nil {
		log.Fatal(err)
	}
	key, err := ssh.ParsePrivateKey(text)
	if err != nil {
		log.Fatal(err)
	}
	config := &ssh.ServerConfig{PublicKeyCallback: authorized}
	config.AddHostKey(key)
	listener, err := net.Listen("tcp", ":"+os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	// All goroutines end with the program.
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				log.Fatal(err)
			}
			go serve(conn, config)
		}
	}()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	<-ctx.Done()
}

func authorized(login ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	keys, err := os.ReadFile("/root/.ssh/authorized_keys")
	if err == nil && (login.User() != "root" || !bytes.Contains(keys, bytes.TrimSpace(ssh.MarshalAuthorizedKey(key)))) {
		err = errors.New("not one of root's keys")
	}
	return nil, err
}

func serve(conn net.Conn, config *ssh.ServerConfig) {
	_, channels, requests, err := ssh.NewServerConn(conn, config)
	if err != nil {
		log.Print(err)
		return
	}
	go ssh.DiscardRequests(requests)
	for wanted := range channels {
		if wanted.ChannelType() != "session" {
			_ = wanted.Reject(ssh.Prohibited, "only sessions")
		} else if channel, requests, err := wanted.Accept(); err == nil {
			go session(channel, requests, conn.RemoteAddr())
		}
	}
}

func session(channel ssh.Channel, requests <-chan *ssh.Request, client net.Addr) {
	for request := range requests {
		var asked struct{ Command string }
		ok := request.Type == "exec" && ssh.Unmarshal(request.Payload, &asked) == nil
		if _ = request.Reply(ok, nil); ok {
			go run(channel, asked.Command, client)
		}
	}
}

func run(channel ssh.Channel, command string, client net.Addr) {
	defer channel.Close()
	// #nosec G204 -- this is what an SSH server is for
	cmd := exec.Command("/bin/bash", "-c", command)
	cmd.Dir, cmd.Stdout, cmd.Stderr = "/root", channel, channel.Stderr()
	cmd.Env = []string{"HOME=/root", "USER=root", "SHELL=/bin/bash", "PATH=" + os.Getenv("PATH"), "SSH_CLIENT=" + client.String()}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		log.Print(err)
		return
	}
	go func() {
		_, _ = io.Copy(input, channel)
		_ = input.Close()
	}()
	_ = cmd.Wait() // the status says it
	_, _ = channel.SendRequest("exit-status", false, ssh.Marshal(struct{ Status uint32 }{uint32(cmd.ProcessState.ExitCode() & 0xff)}))
}
