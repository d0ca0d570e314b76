package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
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
	answer, err := s.await(ctx, s.Record.Phase().Name, step)
	return cmp.Or(err, whyNotPassed(step, answer))
}

func whyNotPassed(step nodemap.Step, answer steps.Answer) error {
	if answer.Err != nil || answer.Holds {
		return answer.Err
	}
	return notHolding("check did not pass", step, answer)
}

// unheld has a note for each requirement that doesn't hold on a host whose system is as wanted, and which no phase takes. It also
// returns the health checks that have not passed. If those are awaited, they get no note. A node without any costs no exchange.
func (s *stepper) unheld(ctx context.Context, awaited bool) (notes message.Notes, suspects []nodemap.Step) {
	p := s.Record.Plan()
	if !p.HasSteps() || p.Work != steps.Nothing {
		return nil, nil
	}
	idle := slices.DeleteFunc(drift.Lasting(p.Node), func(step nodemap.Step) bool {
		return step.Acts() || slices.ContainsFunc(slices.Concat(p.Before, p.After), func(due nodemap.Step) bool { return due.Name == step.Name })
	})
	seen := maps.Clone(s.seen)
	maps.DeleteFunc(seen, func(name string, _ steps.Seen) bool { return !s.counts(name) })
	if err := s.inquire(ctx, seen, agenda{guards: idle, checks: idle, copied: p.Goal == job.GoalSecrets}); err != nil {
		notes = message.Notes{message.Of("could not read the requirements of the steps: ", err)}
	}
	for _, step := range idle {
		guard, answer := seen[step.Name].Guard, seen[step.Name].Check
		applies := step.When == nil || (guard != nil && guard.Holds)
		isSuspect := applies && (answer == nil || !answer.Holds) && p.MustKeepPassing(step)
		if isSuspect {
			suspects = append(suspects, step)
		}
		switch {
		case answer == nil || answer.Holds || (isSuspect && awaited):
		case answer.Err != nil:
			notes = append(notes, message.Of(message.Quoting(fmt.Sprintf("the requirement %q gave no answer", step.Name), answer.Err.Error())))
		default:
			step.Within = 0 // nobody has waited
			notes = append(notes, message.Of(notHolding(fmt.Sprintf("the requirement %q is not met", step.Name), step, *answer)))
		}
	}
	return notes, suspects
}

// checkHealth fails a node that is up to date by the first health check that doesn't pass in its time.
func (w *Worker) checkHealth(ctx context.Context) {
	notes, suspects := w.steps.unheld(ctx, true)
	for _, note := range notes {
		w.Record.Add(record.Quoted(note))
	}
	if p := w.Record.Plan(); len(suspects) > 0 && len(p.StepNeeds()) > 0 { // a new check may bring its program
		w.supply.copy(ctx)
		if p.BuildsOnHost {
			w.supply.build(ctx)
		}
	}
	for _, step := range suspects {
		answer, err := w.steps.await(ctx, w.Record.Phase().Name, step)
		if err != nil { // the host has said nothing about its health
			w.Record.Add(record.Failed{Failure: w.Fail(ctx, err)})
			return
		}
		if why := whyNotPassed(step, answer); why != nil {
			w.Record.Add(record.Unwell(message.Of(fmt.Sprintf("the step %q: ", step.Name), why)))
			return
		}
	}
}
