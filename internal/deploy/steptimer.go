package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
)

// startTimer is [profile.Work.StartTimer]. Once the timer runs, every action must call it, to learn whether it has acted.
func (s *stepper) startTimer(ctx context.Context, step nodemap.Step) error {
	p := s.Record.Plan()
	if p.Here || !p.CanHold() || p.Settings.ConfirmTime() == 0 || !(s.hasTimer || step.HasUndoOnHost()) {
		return nil
	}
	s.hasTimer = true
	err := s.setTimer(ctx, step, p.Settings.ConfirmTime())
	if err == nil {
		s.Session.Outage = p.Settings.ConfirmTime() + time.Minute
	}
	return err
}

func (s *stepper) stopTimer(ctx context.Context) error { return s.endTimer(ctx, false) }

// endTimer stops the timer, which with undo runs its undos first.
func (s *stepper) endTimer(ctx context.Context, undo bool) error {
	if !s.hasTimer {
		return nil
	}
	var silence time.Duration
	if undo {
		s.Log.Line(s.Record.Phase().Name, "no test login succeeded; undoing the steps")
		silence = -time.Second
	}
	err := s.setTimer(ctx, nodemap.Step{}, silence)
	if err == nil {
		s.hasTimer, s.Session.Outage = false, 0
	}
	return err
}

func (s *stepper) setTimer(ctx context.Context, step nodemap.Step, silence time.Duration) error {
	return s.Session.Retry(ctx, func() error {
		undone, err := s.deployActor().SetTimer(ctx, step, silence)
		if len(undone) == 0 {
			return err
		}
		for _, undo := range undone {
			if undo.Step.Name != "" { // or else it is a profile's
				s.Record.Add(record.Undone{Step: undo.Step, Failure: s.Fail(ctx, undo.Err)})
			}
		}
		s.hasTimer, s.Session.Outage = false, 0
		return profile.ErrCutOff
	})
}
