package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var errNoLogin = errors.New("no login")

// dial logs in once, at a time when a refusal does no harm.
func (c *Connection) dial(ctx context.Context) error {
	id, doing := c.identity, "connecting to "+c.destination
	failed := id.dialer().recall(id.dialer().scouted(ctx, doing, func() *remote.Error {
		return id.dialer().paced(ctx, doing, func() *remote.Error { return c.logIn(ctx, doing) })
	}))
	if failed != nil {
		return failed
	}
	return nil
}

// logIn makes the master within the login's time limit. If the host holds the login, a patient ssh takes over.
func (c *Connection) logIn(ctx context.Context, doing string) *remote.Error {
	began := time.Now()
	limit := cmp.Or(c.client.LoginTimeout, defaultLoginTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w within %v", errNoLogin, limit))
	defer cancel()
	patience := c.identity.Effective.patience(limit)
	failed := c.start(ctx, doing, nil, func(b *banner) error {
		lines := b.take(heldAfter)
		// Each login has its own link. So nobody gets one that ssh would soon give up.
		if patience != nil && strings.Contains(strings.Join(lines, " "), "://") && c.identity.witness().sawKey() {
			return errHeld
		}
		c.identity.dialer().show(lines)
		return nil
	})
	if failed != nil && patience != nil && failed.Known.Kind == cause.LoginHeld && ctx.Err() == nil {
		node, _ := c.identity.dialer().penalties()
		node.add(time.Now(), authFail)
		failed = c.start(ctx, doing, patience, func(b *banner) error {
			c.identity.dialer().show(b.take(0))
			return nil
		})
	}
	if failed == nil {
		c.LoginTime = time.Since(began)
	}
	return failed
}

// start starts the master and waits until it takes sessions. It calls meanwhile again and again, whose error ends the login.
func (c *Connection) start(ctx context.Context, doing string, options []string, meanwhile func(*banner) error) *remote.Error {
	began := time.Now()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	_ = os.Remove(hostkeys.Record(c.identity.files.witness))
	// A master that was killed leaves its socket behind, which would pass for the new one's.
	_ = os.Remove(c.controlPath)
	// The master lives as long as the connection, not as long as this call.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	words := &child.Tail{Limit: 64 << 10} // read only after done is closed
	said := &banner{room: mostBanner}
	args, stderr, flush := c.identity.dialer().logging(io.MultiWriter(words, said))
	login := hostkeys.Login()
	record := hostkeys.RecordOf(c.identity.files.witness, login)
	defer func() { _ = os.Remove(record) }()
	cmd, err := c.client.Local.Start(life, child.Command{
		Name:   "ssh",
		Args:   slices.Concat(args, []string{"-o", "ControlMaster=yes"}, options, c.options, []string{"-N", "--", c.destination}),
		Env:    login,
		Stderr: stderr,
	})
	if err != nil {
		end()
		return &remote.Error{Kind: remote.Unreachable, Doing: doing, Cause: err}
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		flush()
		close(done)
	}()
	m := &master{end: end, done: done, words: words}
	c.master.Store(m)

	// ssh binds the socket under another name and moves it into place when it
	// listens, after the login; so its presence is the sign. We look less often during a slow login, which delays it by 2 %.
	for {
		select {
		case <-done:
			end()
			return c.refused(ctx, doing, words.Text())
		case <-ctx.Done():
			end()
			<-done
			failed := &remote.Error{Kind: remote.Unreachable, Doing: doing, Words: readMessages(words.Text()).unrefused(), Cause: context.Cause(ctx), Awake: c.identity.witness().sawKey()}
			if failed.Awake {
				failed.Known.Kind = cause.LoginHeld
			}
			return failed
		case <-time.After(min(max(time.Since(began)/50, 5*time.Millisecond), 200*time.Millisecond)):
			if _, err := os.Stat(c.controlPath); err == nil {
				text, _ := os.ReadFile(record) // an option can switch the witness off
				if shown := hostkeys.ParseRecord(string(text)); len(shown) == 1 {
					m.key.Store(&shown[0].Key)
				}
				return nil
			}
			if err := meanwhile(said); err != nil {
				giveUp(err)
			}
		}
	}
}
