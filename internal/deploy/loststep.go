package deploy

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// actionTries is how often an action is sent whose connection is lost before it has done anything.
const actionTries = 3

// perform takes the action of a step. If the connection is lost meanwhile, the step's own result decides: its exit status, or else
// its check, which isChecked reports. If nobody can tell, the error is that of the lost connection.
func (s *stepper) perform(ctx context.Context, step nodemap.Step, e *record.Stepped) (isChecked bool, err error) {
	for try := 1; ; try++ {
		began := time.Now()
		err = s.act(step, func(a Actor, output io.Writer) error { return a.Do(ctx, step, output) })
		if !remote.IsLost(err) || ctx.Err() != nil {
			return false, err
		}
		outcome, unasked := s.awaitOutcome(ctx, step, began)
		if unasked == nil && outcome.State == action.Repeatable && try < actionTries {
			unasked = s.Guard.Renew(ctx)
		}
		if errors.Is(unasked, profile.ErrCutOff) {
			return false, unasked
		} else if unasked != nil {
			return false, err
		}
		e.Reconnected = true
		switch {
		case outcome.State == action.Ended:
			return false, outcome.Err
		case outcome.State == action.Repeatable && try < actionTries:
			continue
		case s.passesCheck(ctx, step):
			return true, nil
		}
		return false, err
	}
}

// awaitOutcome replaces the lost connection, and waits until the action no longer runs. The guard comes first, because nothing that
// the host shows counts if that has acted.
func (s *stepper) awaitOutcome(ctx context.Context, step nodemap.Step, began time.Time) (action.Outcome, error) {
	defer s.tools.Acted.Add(1)
	for isAnnounced := false; ; isAnnounced = true {
		if err := s.Guard.Check(ctx); err != nil && ctx.Err() == nil {
			return action.Outcome{}, err
		}
		outcome, err := s.askOutcome(ctx, step, began)
		isRunning := outcome.State == action.Running
		switch {
		case err != nil || isAnnounced:
		case isRunning:
			s.Log.Line(s.Record.Phase().Name, step.Name+": reconnected; still running, but its output is lost")
		default:
			s.Log.Line(s.Record.Phase().Name, step.Name+": reconnected")
		}
		if !isRunning {
			return outcome, err
		}
	}
}

// askOutcome tries to reconnect for as long as the host lets the command wait for us. Without a guard, the session gives up sooner.
func (s *stepper) askOutcome(ctx context.Context, step nodemap.Step, began time.Time) (action.Outcome, error) {
	deadline := time.Now().Add(s.Session.Remote.Patience() + s.outage())
	for {
		outcome, err := retry(ctx, s.Session, func() (action.Outcome, error) { return s.deployActor().Outcome(ctx, step, began) })
		if !remote.IsLost(err) || time.Now().After(deadline) || !wait.For(ctx, time.Second) {
			return outcome, err
		}
	}
}

// outage is that of [action.Actor].
func (s *stepper) outage() time.Duration {
	return cmp.Or(s.Record.Plan().Settings.ConfirmTime(), nodemap.DefaultConfirm)
}

// passesCheck reports whether the step has a check, and that passes.
func (s *stepper) passesCheck(ctx context.Context, step nodemap.Step) bool {
	if !steps.Checked(step) {
		return false
	}
	answer, err := s.await(ctx, s.Record.Phase().Name, step)
	return err == nil && answer.Err == nil && answer.Holds
}
