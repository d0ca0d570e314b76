package fleet

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/question"
)

// agenda is what to find out about steps.
type agenda struct {
	guards, programs, checks []nodemap.Step
	// copied says that the host has what the steps need. Without it, a question that lacks a program stays open.
	copied bool
}

// inquire asks for guards and programs, and then for the checks of steps whose guard holds, unless seen has them
// already.
func (a *access) inquire(ctx context.Context, seen map[string]steps.Seen, wanted agenda) error {
	known := func(answers []steps.Answer) *steps.Answer {
		answer := together(answers)
		if errors.Is(answer.Err, question.ErrNotCopied) && !wanted.copied {
			return nil
		}
		return &answer
	}
	var first, second []query
	for _, step := range wanted.guards {
		if step.When != nil && seen[step.Name].Guard == nil {
			first = append(first, query{step.Name, []nodemap.Check{*step.When}, func(s *steps.Seen, answers []steps.Answer) { s.Guard = known(answers) }})
		}
	}
	for _, step := range wanted.programs {
		if checks := programsOf(step); len(checks) > 0 && seen[step.Name].Obstacles == nil {
			first = append(first, query{step.Name, checks, func(s *steps.Seen, answers []steps.Answer) { s.Obstacles = obstacles(checks, answers) }})
		}
	}
	if err := a.askAll(ctx, seen, first); err != nil {
		return err
	}
	for _, step := range wanted.checks {
		s := seen[step.Name]
		if s.Check != nil || step.When != nil && (s.Guard == nil || !s.Guard.Holds) {
			continue
		}
		checks, err := a.checksOf(ctx, step)
		if err != nil {
			s.Check = &steps.Answer{Err: err}
			seen[step.Name] = s
		} else if len(checks) > 0 {
			second = append(second, query{step.Name, checks, func(s *steps.Seen, answers []steps.Answer) { s.Check = known(answers) }})
		}
	}
	return a.askAll(ctx, seen, second)
}

// programsOf ask whether the programs are there that a step calls by name. Those of a step that brings some may come
// with the copy.
func programsOf(step nodemap.Step) []nodemap.Check {
	if len(step.Programs) > 0 {
		return nil
	}
	var checks []nodemap.Check
	for _, name := range slices.Concat(settings.Programs(step.Run), settings.Programs(step.Undo)) {
		checks = append(checks, nodemap.Check{
			Fact: "program", Args: map[string]string{"name": name}, Matches: json.RawMessage(`{"properties":{"exists":{"const":true}}}`), Place: step.Place,
		})
	}
	return checks
}

// obstacles are why programs can't be called. The result is never nil.
func obstacles(programs []nodemap.Check, answers []steps.Answer) []string {
	reasons, missing := []string{}, []string(nil)
	for i, answer := range answers {
		name := programs[i].Args["name"]
		switch {
		case answer.Err != nil:
			reasons = append(reasons, answer.Err.Error())
		case !answer.Holds && !slices.Contains(missing, name):
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		place := "host"
		if programs[0].OnDeployer() {
			place = "deployer"
		}
		reasons = append(reasons, "the "+place+" has no program "+strings.Join(missing, " or "))
	}
	return reasons
}

// checksOf are the checks that must hold for a step to hold. A file that it puts on the host has its own.
func (a *access) checksOf(ctx context.Context, step nodemap.Step) ([]nodemap.Check, error) {
	var all []nodemap.Check
	if step.Put != nil {
		implied, err := question.ImpliedBy(ctx, a.fleet.Local, *step.Put, a.fleet.Vault)
		if err != nil {
			return nil, err
		}
		all = append(all, implied)
	}
	if step.Check != nil {
		all = append(all, *step.Check)
	}
	return all, nil
}

// query is a row of checks about a step, and who notes their answers.
type query struct {
	step   string
	checks []nodemap.Check
	note   func(*steps.Seen, []steps.Answer)
}

// askAll asks about several steps in one exchange.
func (a *access) askAll(ctx context.Context, seen map[string]steps.Seen, all []query) error {
	var checks []nodemap.Check
	for _, of := range all {
		checks = append(checks, of.checks...)
	}
	answers, err := a.ask(ctx, checks)
	if err != nil {
		return err
	}
	for _, of := range all {
		s := seen[of.step]
		of.note(&s, answers[:len(of.checks)])
		seen[of.step], answers = s, answers[len(of.checks):]
	}
	return nil
}

// ask asks checks in one exchange.
func (a *access) ask(ctx context.Context, checks []nodemap.Check) (answers []steps.Answer, err error) {
	if len(checks) == 0 {
		return nil, nil
	}
	err = a.retry(ctx, func() (err error) {
		answers, err = a.asker().Ask(ctx, checks)
		return err
	})
	return answers, err
}

// together is the answer to several checks: the first one that doesn't hold, or the last.
func together(answers []steps.Answer) steps.Answer {
	for _, answer := range answers {
		if !answer.Holds {
			return answer
		}
	}
	return answers[len(answers)-1]
}

func (a *access) asker() asker {
	from := question.Asker{Node: a.reached(), Host: a.remote, Local: a.fleet.Local, OldSystem: a.host.Running}
	if a.fleet.ask != nil {
		return a.fleet.ask(from)
	}
	return &from
}
