package cli

import (
	"context"
	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// rootShell runs a root shell on the session's host. Without a terminal there, sudo and its like can't ask the operator for a
// password, so the shell then becomes root as the deploy's scripts do.
func (d *timedPrompt) rootShell(ctx context.Context, s *session.Session) error {
	p := d.process.direct()
	hasTerminal := func() bool { return isTTY(p.Stdin) && isTTY(p.Stdout) && !refusesTerminal(ctx, p, s) }
	if !s.Remote.HasPassword() || hasTerminal() {
		_, err := attach(ctx, d.process, s, s.RootShell())
		return err
	}
	say(p.Stderr, "warning: this shell has no terminal, so editors and pagers won't work, and Ctrl-C ends the session")
	typing, stop := context.WithCancel(ctx)
	defer stop()
	keys := keyReader{ctx: typing, stop: stop, fd: int(d.keyboard.Fd())}
	return s.Remote.Interact(ctx, remote.Session{Command: "exec /bin/sh -il", Stdin: keys, Stdout: p.Stdout, Stderr: p.Stderr})
}

// keyReader reads until ctx ends or it is closed. A plain read would outlast the shell, and take the answer to the next question.
type keyReader struct {
	ctx  context.Context
	stop context.CancelFunc
	fd   int
}

func (r keyReader) Read(b []byte) (int, error) {
	for {
		if n, err := readSoon(r.ctx, r.fd, b); !errors.Is(err, errNoKey) {
			return n, err
		}
	}
}

func (r keyReader) Close() error {
	r.stop()
	return nil
}
