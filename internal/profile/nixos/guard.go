package nixos

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// RestartTimer describes the rollback timer of our restarts, which returns to the system old.
func (s *System) RestartTimer(old string) activate.Run {
	r := s.run(activate.Test, s.Record.Last())
	r.ID, r.Toplevel = NewID(), r.Running
	s.setTimer(&r, old)
	return r
}

// ConfirmRestarts is the test login that stops that timer. If it fails, this waits for the host's rollback.
func (s *System) ConfirmRestarts(ctx context.Context, timer activate.Run) *cause.Failure {
	answer, err := activate.Confirm(ctx, s.Session.Remote, timer)
	if answer == activate.GoesBack {
		err = fmt.Errorf("no new SSH connection succeeded within %v", timer.Confirm)
	}
	if err != nil && ctx.Err() == nil {
		s.follow(ctx, timer, activate.Return, activate.Sink{})
	}
	return s.Fail(ctx, err)
}
