package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Connection is an open master connection to one node.
type Connection struct {
	client *Client
	// destination is what ssh is told to connect to.
	destination string
	controlPath string
	identity    *Identity
	// options are arguments of the master beside those that every master has.
	options []string
	// dir is removed when the connection is closed; empty where the run removes it.
	dir string
	// LoginTime is how long the connection with its login took.
	LoginTime time.Duration
	// Notes tell an operator how the connection was made.
	Notes []string

	// Only with several addresses: the one that answered last, and what a login at one of them must be shown.
	answered atomic.Pointer[Identity]
	key      savedKeys

	// master is the present or latest one; nil before the first. Another goroutine's
	// session may use it while a new one is made.
	master atomic.Pointer[master]
}

var _ remote.Connection = (*Connection)(nil)

// master is the ssh process that holds the connection.
type master struct {
	end  context.CancelFunc
	done chan struct{} // closed when the process has ended
	// words is its standard error; read only after done is closed.
	words *child.Tail
	// served says that the host has opened a session.
	served atomic.Bool
	// key is the host key that the node has shown; nil before the login, and if the witness has not seen it.
	key atomic.Pointer[string]
}

// riderHost is a made-up destination, for questions to ssh that concern no node.
const riderHost = "deploy-ssh-node"

// Connect opens the node's master connection.
func (id *Identity) Connect(ctx context.Context) (*Connection, error) {
	if err := id.keys().refuseUnsafe(id.keys().onAllWays(true)); err != nil {
		return nil, err
	}
	unprepared, err := id.keys().prepareSaving()
	if err != nil {
		return nil, err
	}
	c := &Connection{
		client: id.client, identity: id, destination: id.Settings.Host,
		controlPath: id.files.controlPath,
	}
	if err := c.openPatiently(ctx); err != nil {
		return nil, err
	}
	if unprepared != "" {
		c.Notes = append(c.Notes, unprepared)
	}
	if len(id.Fallbacks) == 0 {
		c.Notes = append(c.Notes, id.keys().keepFirstKeys(ctx, id.checked)...)
	}
	return c, nil
}

func (c *Connection) open(ctx context.Context, urgent bool) error {
	if len(c.identity.Fallbacks) > 0 {
		return c.openAny(ctx, urgent)
	}
	return c.openOne(ctx, urgent)
}

// openOne connects to one address. A login that fails among others that begin at the same sshd is tried again
// alone, unless it used all its time: a crowded sshd refuses at once, and each such try would block the others again. One that is
// urgent doesn't wait for the others.
func (c *Connection) openOne(ctx context.Context, urgent bool) error {
	g := c.client.gate(c.identity)
	visit, err := g.enter(ctx, urgent)
	if err != nil {
		return &remote.Error{Kind: remote.Unreachable, Doing: "connecting to " + c.destination, Words: "waiting for other logins", Cause: err}
	}
	err = c.dial(ctx)
	var failed *remote.Error
	if crowded := visit.leave(); !crowded || !errors.As(err, &failed) || failed.Kind != remote.Unreachable || errors.Is(failed.Cause, errNoLogin) || ctx.Err() != nil {
		return err
	}
	if visit, again := g.only(ctx, urgent); again == nil {
		defer visit.leave()
		if err = c.dial(ctx); err == nil {
			c.Notes = append(c.Notes, message.SecondAttempt+"; the first one, at the same time as other logins, failed: "+failed.Error())
		}
	}
	return err
}

// Reopen makes a new master from the same configuration after the old one was lost.
func (c *Connection) Reopen(ctx context.Context) error {
	c.hangUp()
	return c.open(ctx, false)
}

// Login opens one more connection to the host, of the same identity and with a login of its
// own. It is not kept waiting by other logins. The client configuration's forwards are left
// out, because this connection holds their ports.
func (c *Connection) Login(ctx context.Context) (remote.Connection, error) {
	return c.another(ctx, true, "ClearAllForwardings=yes")
}

// Compressed opens one more connection to the host, of the same identity and with
// compression, which is negotiated once per connection.
func (c *Connection) Compressed(ctx context.Context) (*Connection, error) {
	return c.another(ctx, false, "Compression=yes")
}

func (c *Connection) another(ctx context.Context, urgent bool, option string) (*Connection, error) {
	second, err := c.identity.dialer().apart("-o", option)
	if err != nil {
		return nil, err
	}
	second.answered.Store(c.answered.Load())
	if err := second.open(ctx, urgent); err != nil {
		_ = os.RemoveAll(second.dir)
		return nil, err
	}
	return second, nil
}

// apart prepares a connection with a directory and a socket of its own.
func (d dialer) apart(options ...string) (*Connection, error) {
	dir, err := os.MkdirTemp(d.client.Dir.Path, "c")
	if err != nil {
		return nil, fmt.Errorf("preparing another connection: %w", err)
	}
	c := &Connection{client: d.client, identity: d.Identity, destination: d.Settings.Host, dir: dir, controlPath: filepath.Join(dir, "ctl")}
	c.options = append([]string{"-o", "ControlPath=" + c.controlPath}, options...)
	return c, nil
}

// Alive reports whether the master's process still runs. A connection can be
// dead before its master notices: see the keepalive.
func (c *Connection) Alive() bool {
	select {
	case <-c.master.Load().done:
		return false
	default:
		return true
	}
}

// HostKey is the key that the node has shown for the present or latest master, as "type base64"; empty if that is not known.
func (c *Connection) HostKey() string {
	return *cmp.Or(c.master.Load().key.Load(), new(""))
}

// Dir is the connection's private directory, in which a socket's path is short enough.
func (c *Connection) Dir() string { return filepath.Dir(c.controlPath) }

// SocketStore names the store of a daemon behind a socket on the deployer. For localhost Nix starts no ssh, but a
// nix-daemon that passes all bytes on. With unix:// alone, Nix would send the daemon the deployer's own settings.
func SocketStore(socket string) string {
	return "ssh-ng://localhost?remote-store=" + parameter("unix://"+socket)
}

// parameter makes a text one value in a store URL. To Nix a plus is not a blank.
func parameter(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// Close ends the connection and tells the host so. Another one can be made from the same
// identity, whose files stay until the run ends.
func (c *Connection) Close() {
	c.hangUp()
	if c.dir != "" {
		_ = os.RemoveAll(c.dir)
	}
}

// hangUp ends the master. It has a time limit of its own, so that it works after a cancel.
func (c *Connection) hangUp() {
	m := c.master.Load()
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	// Asked for first: an ssh as of 9.2 can sleep over a signal.
	if control, stop, err := dialMux(ctx, c.controlPath); err == nil {
		_ = control.terminate()
		stop()
		_ = control.Close()
		select {
		case <-m.done:
		case <-ctx.Done():
		}
	}
	m.end()
	<-m.done
}
