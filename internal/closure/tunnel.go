package closure

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// tunnel leads from a port of the host to a cache on the deployer. When the host has refused the
// port, only the socket exists.
type tunnel struct {
	socket  string
	port    int
	took    time.Duration // how long the host took to open the port: little more than a round trip
	refused error
	closers []func()
}

// openTunnel serves a cache to a host.
func openTunnel(ctx context.Context, h Host, c *binarycache.Cache) *tunnel {
	t := &tunnel{socket: filepath.Join(h.Dir(), "cache")}
	_ = os.Remove(t.socket) // an earlier copy over this connection may have left it
	listener, err := (&net.ListenConfig{}).Listen(ctx, "unix", t.socket)
	if err != nil {
		t.refused = fmt.Errorf("making a socket: %w", err)
		return t
	}
	t.closers = append(t.closers, c.Serve(ctx, listener))
	t.forward(ctx, h)
	return t
}

// forward asks the host for a port. A new connection needs a new one.
func (t *tunnel) forward(ctx context.Context, h Host) {
	var end func()
	began := time.Now()
	defer func() { t.took = time.Since(began) }()
	if t.port, end, t.refused = h.Forward(ctx, t.socket); t.refused == nil {
		t.closers = append(t.closers, end)
	}
}

// close closes the port and then the cache.
func (t *tunnel) close() {
	for _, c := range slices.Backward(t.closers) {
		c()
	}
}

// foreignStatus is how ownport.sh ends a script. Neither Nix nor a shell uses it.
const foreignStatus = 96

var errForeignPort = errors.New("the host's sshd does not hold the forwarded port on 127.0.0.1")

// guarded is a host whose scripts run only if its sshd holds the tunnel's port. So no other user of the host gets the
// cache's token. The check is a part of each script, because a command of its own would cost round trips.
type guarded struct {
	Host
	port int
}

func (g guarded) Run(ctx context.Context, s remote.Script) error {
	s.Text = ownPortText(g.port, g.User()) + s.Text
	err := g.Host.Run(ctx, s)
	if failed, ok := errors.AsType[*remote.ExitError](err); ok && failed.Status == foreignStatus {
		return errForeignPort
	}
	return err
}

func ownPortText(port int, login string) string {
	return program("ownport.sh", shell.Vars{"port": fmt.Sprintf("%04X", port), "login": login, "foreign": foreignStatus})
}
