package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// agenda is what to find out about steps.
type agenda struct {
	guards, programs, checks []nodemap.Step
	// copied says that the host has what the steps need. Without it, a question that lacks a program stays open.
	copied bool
}

// inquire asks for guards and programs, and then for the checks of steps whose guard holds, unless seen has them
// already.
func (s *stepper) inquire(ctx context.Context, seen map[string]steps.Seen, wanted agenda) error {
	known := func(answers []steps.Answer) *steps.Answer {
		answer := together(answers)
		if errors.Is(answer.Err, question.ErrNotCopied) && !wanted.copied {
			return nil
		}
		return &answer
	}
	var first, second []query
	for _, step := range wanted.guards {
		err := question.CheckMode(ctx, s.tools.Local, step.Put)
		if step.Get != nil && s.tools.CheckGet != nil {
			err = s.tools.CheckGet(ctx, s.Record.Plan().Node.Name, *step.Get)
		}
		if err != nil {
			of := seen[step.Name]
			of.Obstacles = []string{err.Error()}
			seen[step.Name] = of
		}
		if step.When != nil && seen[step.Name].Guard == nil {
			first = append(first, query{step.Name, []nodemap.Check{*step.When}, func(of *steps.Seen, answers []steps.Answer) { of.Guard = known(answers) }})
		}
	}
	for _, step := range wanted.programs {
		if checks := programsOf(step); len(checks) > 0 && seen[step.Name].Obstacles == nil {
			first = append(first, query{step.Name, checks, func(of *steps.Seen, answers []steps.Answer) { of.Obstacles = obstacles(checks, answers) }})
		}
	}
	if err := s.askAll(ctx, seen, first); err != nil {
		return err
	}
	for _, step := range wanted.checks {
		of := seen[step.Name]
		if of.Check != nil || step.When != nil && (of.Guard == nil || !of.Guard.Holds) {
			continue
		}
		checks, err := s.checksOf(ctx, step)
		if err != nil {
			of.Check = &steps.Answer{Err: err}
			seen[step.Name] = of
		} else if len(checks) > 0 {
			second = append(second, query{step.Name, checks, func(of *steps.Seen, answers []steps.Answer) { of.Check = known(answers) }})
		}
	}
	return s.askAll(ctx, seen, second)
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
			reasons = append(reasons, message.Of(answer.Err).Public())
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
func (s *stepper) checksOf(ctx context.Context, step nodemap.Step) ([]nodemap.Check, error) {
	var all []nodemap.Check
	if step.Put != nil {
		implied, err := question.ImpliedBy(ctx, s.tools.Local, *step.Put, s.tools.Vault)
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
func (s *stepper) askAll(ctx context.Context, seen map[string]steps.Seen, all []query) error {
	var checks []nodemap.Check
	for _, of := range all {
		checks = append(checks, of.checks...)
	}
	answers, err := s.ask(ctx, checks)
	if err != nil {
		return err
	}
	for _, of := range all {
		known := seen[of.step]
		of.note(&known, answers[:len(of.checks)])
		seen[of.step], answers = known, answers[len(of.checks):]
	}
	return nil
}

// ask asks checks in one exchange.
func (s *stepper) ask(ctx context.Context, checks []nodemap.Check) ([]steps.Answer, error) {
	if len(checks) == 0 {
		return nil, nil
	}
	return retry(ctx, s.Session, func() ([]steps.Answer, error) { return s.asker().Ask(ctx, checks) })
}

// contents reads files that differ in one exchange. It returns none after a failure, so it stays unknown how they differ.
func (s *stepper) contents(ctx context.Context, puts []nodemap.Put) []action.Content {
	if len(puts) == 0 {
		return nil
	}
	all, err := retry(ctx, s.Session, func() ([]action.Content, error) { return s.actor(action.Actor{}).Contents(ctx, puts) })
	if err != nil {
		return nil
	}
	return all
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

func (s *stepper) asker() Asker {
	from := &question.Asker{Node: s.reached(), Host: s.Session.Remote, Local: s.tools.Local, OldSystem: s.Record.Plan().Host.Running, Withholds: s.Log.Withholds}
	if s.tools.Ask != nil {
		return s.tools.Ask(*from)
	}
	return from
}

// actor adds to what a deploy knows of itself.
func (s *stepper) actor(from action.Actor) Actor {
	from.Node, from.Host, from.Local, from.OldSystem, from.Vault = s.reached(), s.Session.Remote, s.tools.Local, s.Record.Plan().Host.Running, s.tools.Vault
	from.Withholds = s.Log.Withholds
	if s.tools.Act != nil {
		return s.tools.Act(from)
	}
	return &from
}

// reached is the node with the address that answered as its host. Steps must not talk to whoever has another one. A visit
// that has evaluated no system is about the one that the host runs.
func (s *stepper) reached() nodemap.Node {
	p := s.Record.Plan()
	node := p.Node
	if running, err := storepath.Parse(p.Host.BaseOf(p.Host.Running)); err == nil && p.Goal == job.GoalVisit && node.Toplevel.IsZero() {
		node.Toplevel = running
	}
	node.Host = cmp.Or(s.Session.Address(), node.Host)
	return node
}
