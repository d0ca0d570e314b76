package deploy

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// cleanUp undoes the steps if the host is on its old system, and has the host forget them if all are done.
func (s *stepper) cleanUp(ctx context.Context) {
	forget := func(keep ...host.OpenStep) *cause.Failure {
		return s.Fail(ctx, s.Session.Retry(ctx, func() error { return s.deployActor().Close(ctx, keep...) }))
	}
	switch s.Record.Steps().Cleanup() {
	case record.Forget:
		s.Record.Add(record.StepsForgotten{Failure: forget()})
	case record.Revert:
		s.askGuards(ctx)
		due, stay := s.Record.Steps().Undo()
		back, undone := s.Record.Steps().Back(), true
		held, why := steps.Undo(due, func() string { return s.unhealthy(ctx, &back) }, func(step nodemap.Step) { undone = s.undo(ctx, step) && undone })
		for _, name := range held {
			stay = append(stay, s.Record.Steps().AsNoted(name, s.ID))
		}
		e := record.StepsReverted{Stay: stay, Held: len(held), Why: why}
		if undone {
			e.Failure = forget(stay...)
		}
		s.Record.Add(e)
	default:
		var stay []host.OpenStep
		for _, name := range s.Record.Steps().Unfinished() {
			stay = append(stay, s.Record.Steps().AsNoted(name, s.ID))
		}
		// An undo has had the host forget its step, but the next deploy must take that again.
		if (len(stay) < len(s.Record.Steps().Open()) || len(s.Record.Steps().Undone()) > 0) && s.Session.Alive() {
			s.Note("the host could not record which steps are unfinished", s.deployActor().Close(ctx, stay...))
		}
		s.Record.Add(record.StepsLeft{})
	}
}

// undo reverts one step, as a phase of its own.
func (s *stepper) undo(ctx context.Context, step nodemap.Step) bool {
	began := time.Now()
	s.Log.Begins(report.Undo, step.Name)
	s.Record.Add(record.Began{Phase: job.Phase{Name: report.Undo, Step: step.Name}})
	isUndone := s.revert(ctx, step)
	ended := s.Ended(began)
	ended.Output = s.takePrinted()
	s.EndPhase(ended)
	s.Flush()
	return isUndone
}

func (s *stepper) revert(ctx context.Context, step nodemap.Step) bool {
	err := s.act(step, func(a Actor, output io.Writer) error {
		return s.Session.Retry(ctx, func() error { return a.Undo(ctx, step, output) })
	})
	s.Record.Add(record.Undone{Step: step, Failure: s.Fail(ctx, err)})
	return err == nil
}

// askGuards asks the guards of open steps that are unknown only because these were not due in this run.
func (s *stepper) askGuards(ctx context.Context) {
	p, open := s.Record.Plan(), s.Record.Steps().Open()
	guarded := slices.DeleteFunc(slices.Concat(p.Node.Before, p.Node.After), func(step nodemap.Step) bool {
		return !slices.Contains(open, step.Name) || !p.Excluded(step.Name)
	})
	_ = s.inquire(ctx, s.seen, agenda{guards: guarded, copied: true}) // without an answer, the step stays open
	s.tell()
}

// unhealthy says why the host must not return to its pool now. Steps and undos can break or repair units, so it updates
// back. Without a connection, the last reading counts.
func (s *stepper) unhealthy(ctx context.Context, back *steps.Back) string {
	if len(back.Units) > 0 && s.Session.Alive() {
		now, err := s.readSteady(ctx, cmp.Or(back.Last.Running, back.Before.Running))
		if err == nil && now.UnitsUnread != "" {
			err = message.Quoting("systemd could not list them", now.UnitsUnread)
		}
		if err != nil {
			s.Note("checking the host's units", err)
			return "the host's units could not be checked"
		}
		back.Last = now
	}
	return back.Unhealthy()
}
