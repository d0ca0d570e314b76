package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// recheck reads the requirements after the activation once more, all in one exchange: a process of the old system may have
// answered them, and be gone by now. One that fails has its time to hold again.
func (s *stepper) recheck(ctx context.Context) {
	var held []nodemap.Step
	var checks []nodemap.Check
	for _, t := range s.Record.Steps().Taken() {
		if step, _ := s.Record.Plan().Step(t.Name); t.Part == steps.After && t.State == steps.Holds && !step.Acts() {
			held, checks = append(held, step), append(checks, *step.Check)
		}
	}
	answers, unasked := s.ask(ctx, checks)
	for i, step := range held {
		err := unasked
		switch {
		case err != nil:
		case answers[i].Holds:
			s.Record.Add(record.StillPasses(step.Name))
		case s.Record.Steps().MayBeTemporary(step):
			s.Record.Add(record.Note(fmt.Sprintf("the check %q passed at its turn, but no longer does after the later steps", step.Name)))
		default:
			err = s.holdsAgain(ctx, step)
		}
		if err != nil {
			taken := steps.Taken{Name: step.Name, Module: step.Module, Part: steps.After, State: steps.Failed, Saw: err.Error()}
			e := record.Stepped{Taken: taken, Failure: s.Fail(ctx, fmt.Errorf("it passed at first, but not when checked again before the boot entry: %w", err))}
			if s.Record.Add(e); !e.Failure.Interrupted {
				s.lookAfter(ctx, e)
			}
			return
		}
	}
}

func (s *stepper) holdsAgain(ctx context.Context, step nodemap.Step) error {
	switch answer, err := s.await(ctx, s.Record.Phase().Name, step); {
	case err != nil:
		return err
	case answer.Err != nil:
		return answer.Err
	case !answer.Holds:
		return notHolding("check did not pass", step, answer)
	}
	return nil
}

// unheld has a note for each requirement that doesn't hold on a host whose system is as wanted. No deploy takes these, but
// status reports them. A node without any costs no exchange.
func (s *stepper) unheld(ctx context.Context) (notes message.Notes) {
	p := s.Record.Plan()
	if !p.HasSteps() || p.Work != steps.Nothing {
		return nil
	}
	idle := slices.DeleteFunc(drift.Lasting(p.Node), func(step nodemap.Step) bool {
		return step.Acts() || slices.ContainsFunc(slices.Concat(p.Before, p.After), func(due nodemap.Step) bool { return due.Name == step.Name })
	})
	seen := maps.Clone(s.seen)
	maps.DeleteFunc(seen, func(name string, _ steps.Seen) bool { return !s.counts(name) })
	if err := s.inquire(ctx, seen, agenda{guards: idle, checks: idle, copied: p.Goal == job.GoalSecrets}); err != nil {
		return message.Notes{message.Of("could not read the requirements of the steps: ", err)}
	}
	for _, step := range idle {
		switch answer := seen[step.Name].Check; {
		case answer == nil || answer.Holds:
		case answer.Err != nil:
			notes = append(notes, message.Of(message.Quoting(fmt.Sprintf("the requirement %q gave no answer", step.Name), answer.Err.Error())))
		default:
			step.Within = 0 // nobody has waited
			notes = append(notes, message.Of(notHolding(fmt.Sprintf("the requirement %q is not met", step.Name), step, *answer)))
		}
	}
	return notes
}
