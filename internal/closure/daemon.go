package closure

import (
	"context"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync/atomic"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// attacher is [remote.Runner.Attach].
type attacher func(ctx context.Context, command string, peer io.ReadWriteCloser) (words string)

// watchedConn calls moved after each read and write.
type watchedConn struct {
	io.ReadWriteCloser
	moved func()
}

func (c watchedConn) Read(p []byte) (int, error) {
	defer c.moved()
	return c.ReadWriteCloser.Read(p)
}

func (c watchedConn) Write(p []byte) (int, error) {
	defer c.moved()
	return c.ReadWriteCloser.Write(p)
}

// serveDaemon makes nix-daemon on the host a store for Nix on the deployer, by a socket in the private
// directory dir. Nix's own ssh could not give sudo a password, and would take what a login prints for the daemon's
// answer. moved is called for all traffic. stop returns what a daemon has written to standard error.
func serveDaemon(ctx context.Context, attach attacher, dir string, moved func()) (url string, stop func() (words string), err error) {
	socket := filepath.Join(dir, "nix")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		return "", nil, fmt.Errorf("making a socket for nix copy: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var serving conc.WaitGroup
	var said atomic.Value
	said.Store("")
	serving.Go(func() {
		for {
			nix, err := listener.Accept()
			if err != nil {
				return
			}
			serving.Go(func() {
				defer context.AfterFunc(ctx, func() { _ = nix.Close() })()
				if words := attach(ctx, "/bin/sh"+shell.Argument(program("daemon.sh", nil)), watchedConn{nix, moved}); words != "" {
					said.Store(words)
				}
			})
		}
	})
	return ssh.SocketStore(socket), func() string {
		_ = listener.Close()
		cancel()
		serving.Wait()
		return said.Load().(string)
	}, nil
}
