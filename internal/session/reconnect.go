package session

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

const (
	// attempts is how often something is done whose connection is lost meanwhile.
	attempts = 3
	// ReconnectLimit bounds the tries to replace a connection that was lost while nothing ran on the host.
	// There is nothing to find out then, so a host that is down holds up nobody for long.
	ReconnectLimit = 30 * time.Second
)

// Retry does something that may be done twice. If the connection is lost meanwhile, it replaces
// the connection and tries again. An answer can be lost before ssh notices that the connection is.
func (s *Session) Retry(ctx context.Context, do func() error) error {
	if s.Remote == nil {
		return errors.New("there is no connection to the host")
	}
	err := do()
	for try := 1; remote.IsLost(err) && try < attempts && ctx.Err() == nil; try++ {
		if err = s.Reopen(ctx); err == nil {
			err = do()
		}
	}
	return err
}

// Run runs a script. With Reopen it serves work that can start again over a new connection.
func (s *Session) Run(ctx context.Context, script remote.Script) error {
	return s.Remote.Run(ctx, script)
}

// Reopen replaces a lost connection. It doesn't try again after a refused host key or login, or another machine.
func (s *Session) Reopen(ctx context.Context) error {
	if s.outage > 0 {
		s.onOutage()
	}
	err := s.reopenWithin(ctx, max(s.outage, min(ReconnectLimit, s.patience())))
	if err != nil {
		s.outage = 0
	}
	return err
}

// ExpectOutage says how long the host may need to repair a lost connection by itself. [Session.Reopen] calls announce and waits
// that long, but in vain only once.
func (s *Session) ExpectOutage(limit time.Duration, announce func()) {
	s.outage, s.onOutage = limit, announce
}

func (s *Session) patience() time.Duration { return cmp.Or(s.Patience, ReconnectLimit) }

func (s *Session) reopenWithin(ctx context.Context, limit time.Duration) error {
	// A try that is under way has its own limits: some hosts take minutes to let anybody in.
	began := time.Now()
	err := remote.Reconnect(ctx, s.Remote, func(err error) bool { return remote.IsLost(err) && time.Since(began) < limit })
	if err == nil || errors.As(err, new(*otherMachineError)) {
		s.reconnects++
		s.lost = true
	}
	return err
}

// Lost reports whether the connection was replaced since the last probe.
func (s *Session) Lost() bool { return s.lost }

// Reconnects says how often it was replaced since the last call.
func (s *Session) Reconnects() int {
	n := s.reconnects
	s.reconnects = 0
	return n
}

// vet makes sure that a later connection leads to the machine that was probed. Two machines can share an address and a
// host key.
func (s *Session) vet(ctx context.Context, r *remote.Runner) error {
	if s.machine.Load() == nil {
		return nil
	}
	_, err := s.readOver(ctx, r, Identifying(false))
	if onlyRootKnows(r, err) {
		_, err = s.readOver(ctx, r, Identifying(true))
	}
	return err
}

// onlyRootKnows reports whether err says no more than that the login user saw no machine id. Perhaps only root may read it.
func onlyRootKnows(r *remote.Runner, err error) bool {
	other, ok := errors.AsType[*otherMachineError](err)
	return ok && other.now.MachineID == "" && r.Elevates()
}

// CopyTarget is the host as a copy sees it. A copy can start again over a new connection, which leads to the same machine.
type CopyTarget struct {
	*remote.Runner
	*ssh.Connection
	session *Session
}

// CopyTarget returns the host for a copy.
func (s *Session) CopyTarget() CopyTarget { return CopyTarget{s.Remote, s.connection.Load(), s} }

// Reopen is that of the session.
func (t CopyTarget) Reopen(ctx context.Context) error { return t.session.Reopen(ctx) }

// AwaitLink is Reopen for a copy that is under way. It outlasts the restart of a router, as a plain TCP connection would.
func (t CopyTarget) AwaitLink(ctx context.Context) error {
	return t.session.reopenWithin(ctx, t.session.patience())
}

// Compressed makes sure that the same machine answers on the second connection.
func (t CopyTarget) Compressed(ctx context.Context) (*ssh.Connection, error) {
	second, err := t.Connection.Compressed(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.session.vet(ctx, t.Over(second)); err != nil {
		second.Close()
		return nil, err
	}
	return second, nil
}
