package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// lastWords bounds how long a master that dropped a session may take to end.
const lastWords = 200 * time.Millisecond

// Session implements [remote.Connection] without an ssh process of its own: the master has
// logged in, and its control socket is all that is connected to.
func (c *Connection) Session(ctx context.Context, s remote.Session) (status int, err error) {
	defer s.Stdin.Close()
	m := c.master.Load()
	control, stop, err := dialMux(ctx, c.controlPath)
	if err != nil {
		return remote.NoStatus, m.gone(err)
	}
	defer stop()
	defer control.Close()

	// Our end of each pipe, and the master's.
	var ours, theirs [3]*os.File
	closePipes := func() {
		for _, f := range slices.Concat(ours[:], theirs[:]) {
			_ = f.Close() // it may be closed already, or nil
		}
	}
	defer closePipes()
	for i := range ours {
		if ours[i], theirs[i], err = os.Pipe(); err != nil {
			return remote.NoStatus, fmt.Errorf("making a pipe: %w", err)
		}
	}
	ours[0], theirs[0] = theirs[0], ours[0]

	// The end of the socket ends the session on the host, too.
	hangUp := func() {
		_ = control.Close()
		closePipes()
	}
	defer context.AfterFunc(ctx, hangUp)()
	if err := control.session(s.Command, theirs); err != nil {
		return remote.NoStatus, m.gone(err)
	}
	for _, f := range theirs {
		_ = f.Close()
	}

	var work conc.WaitGroup
	var failed [2]error
	work.Go(func() {
		_, _ = io.Copy(ours[0], s.Stdin) // the answer shows what did not arrive
		_ = ours[0].Close()
	})
	var output conc.WaitGroup
	for i, to := range []io.Writer{s.Stdout, s.Stderr} {
		output.Go(func() {
			if _, failed[i] = io.Copy(to, ours[i+1]); failed[i] != nil {
				hangUp()
			}
		})
	}
	status, err = control.exit(&m.served)
	if err != nil {
		hangUp()
	}
	output.Wait()
	_ = s.Stdin.Close()
	closePipes()
	work.Wait()
	switch failure := errors.Join(failed[:]...); {
	case ctx.Err() != nil:
		return status, context.Cause(ctx)
	case errors.Is(err, remote.ErrRefused):
		return remote.NoStatus, fmt.Errorf("the session was %w", err)
	case err != nil:
		return remote.NoStatus, m.gone(err)
	case failure != nil:
		return remote.NoStatus, failure
	}
	return status, nil
}

// gone is the error of a session that the master has dropped: the master's last message, if it
// has ended.
func (m *master) gone(err error) error {
	select {
	case <-m.done:
		said := readMessages(m.words.Text())
		err := errors.New(cmp.Or(said.unrefused(), "the connection has ended"))
		if said.silence() && !m.served.Load() {
			// sshd answers nothing, not even a keepalive, while PAM opens the session.
			return cause.Cause{Kind: cause.SessionHangs}.Mark(err)
		}
		return err
	case <-time.After(lastWords):
		return err
	}
}
