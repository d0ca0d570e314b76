package nixos

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Guard gives restarts the protections of the switch: a rollback timer that returns to the system old, new connections, and a test
// login. restart must pass the timer's script to the host, and returns its reading. The result is nil if the host needed no timer.
func (s *System) Guard(ctx context.Context, old string, restart func(timer string) (host.Host, error)) *record.Guarded {
	r := s.run(activate.Test, s.Record.Last())
	r.ID, r.Toplevel = NewID(), r.Running
	s.setTimer(&r, old)
	timer, deadline := activate.GuardScript(r), time.Now().Add(r.Window)
	now, err := restart(timer)
	for remote.IsLost(err) && ctx.Err() == nil && time.Now().Before(deadline) { // a restart may have ended our tunnel
		now, err = restart(timer)
	}
	if err == nil && now.WayBack(r.ID) == nil {
		return nil
	}
	e := &record.Guarded{Confirm: r.Confirm}
	if remote.IsLost(err) || ctx.Err() != nil {
		return e
	}
	answer, err := activate.Confirm(ctx, s.Session.Remote, r)
	e.Login = &record.Login{Failure: s.Fail(ctx, err), GoesBack: answer == activate.GoesBack}
	if e.LockOut() == nil {
		return e
	}
	if ctx.Err() == nil {
		s.Log.Doing(s.shown(), "waiting for the host to roll back: no test login after the restarts")
		if back := s.follow(ctx, r, activate.Return, activate.Sink{}); back.Seen {
			now = back.Host
		}
	}
	if now.Running != "" {
		e.Last = &now
	}
	return e
}
