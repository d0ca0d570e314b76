package deploy

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// stepper asks about the steps of a node, and takes them.
type stepper struct {
	*profile.Work
	tools *Tools
	lock  *lock
	// seen has the answers that still count, and read when the checks among them were read, by the name of the step.
	seen map[string]steps.Seen
	read map[string]moment
	// copied says that the host has the programs of the steps.
	copied bool
	// printed is the end of what the last command printed, until a record has it.
	printed child.Tail
}

func newStepper(w *profile.Work, t *Tools, l *lock) *stepper {
	return &stepper{Work: w, tools: t, lock: l, seen: map[string]steps.Seen{}, read: map[string]moment{}}
}

// moment is when something was read.
type moment struct {
	at    time.Time
	acted int64 // what [Tools.Acted] was
}

func (s *stepper) now() moment { return moment{time.Now(), s.tools.Acted.Load()} }

// tell adds the answers to the record, which makes a new plan of them.
func (s *stepper) tell() {
	if !maps.EqualFunc(s.seen, s.Record.Plan().Steps, func(a, b steps.Seen) bool {
		return a.Guard == b.Guard && a.Check == b.Check && slices.Equal(a.Obstacles, b.Obstacles)
	}) {
		s.Record.Add(record.Answers(maps.Clone(s.seen)))
	}
}

// found notes the answer to the checks of a step.
func (s *stepper) found(step string, answer steps.Answer) {
	seen := s.seen[step]
	seen.Check = &answer
	s.seen[step] = seen
}

// look asks what is not known yet: the guards of steps that are due and whether the host has the programs for
// those before the activation, then the checks that can be read before it.
func (s *stepper) look(ctx context.Context) error {
	defer s.tell()
	p := s.Record.Plan()
	wanted := agenda{guards: slices.Concat(p.Before, p.After), checks: p.Before, copied: s.copied || p.Goal == job.GoalSecrets}
	if p.Work < steps.Repeat {
		wanted.checks = wanted.guards
	}
	if !s.copied { // later, a missing program can't refuse the node any more
		wanted.programs = p.Before
	}
	reading := s.now()
	err := s.inquire(ctx, s.seen, wanted)
	for _, step := range wanted.checks {
		if check := s.seen[step.Name].Check; check != nil && p.Steps[step.Name].Check == nil {
			s.found(step.Name, s.forced(step, *check))
			s.read[step.Name] = reading
			if p.Work == steps.Nothing && !step.Acts() && !s.Record.Secrets().Placed() {
				seen := s.seen[step.Name]
				seen.Baseline = check
				s.seen[step.Name] = seen
			}
		}
	}
	return err
}

// forced is the answer to the checks of a step. With --force, a step that can act does so although they hold.
func (s *stepper) forced(step nodemap.Step, answer steps.Answer) steps.Answer {
	if s.Record.Plan().Force && answer.Holds && step.Acts() {
		return steps.Answer{Saw: "already passes, but --force was given"}
	}
	return answer
}

// counts reports whether what a step's checks found needs no second look: it is not old, and no step of the
// run has acted since. An earlier node may have been out of the pool.
func (s *stepper) counts(step string) bool {
	read := s.read[step]
	return s.seen[step].Check != nil && read.acted == s.tools.Acted.Load() && time.Since(read.at) <= s.Record.Plan().Limits.ProbeAge
}

// freshAnswer is how old an answer may be that ends a deploy, or calls a host healthy.
const freshAnswer = 5 * time.Second

// forgetOld forgets the answers that don't count any more, so that they are asked for again.
func (s *stepper) forgetOld() {
	defer s.tell()
	refuses := map[string]bool{}
	for _, p := range s.Record.Plan().Foreseen() {
		refuses[p.Name] = p.Refuses
	}
	for name, seen := range s.seen {
		if s.counts(name) && !(refuses[name] && time.Since(s.read[name].at) > freshAnswer) {
			continue
		}
		if seen.Check = nil; len(seen.Obstacles) > 0 {
			seen.Obstacles = nil
		}
		if seen.Guard != nil && seen.Guard.Err != nil {
			seen.Guard = nil // a guard is read once, but this was no answer
		}
		s.seen[name] = seen
	}
}

// forgetChecks forgets the answers to all checks, if the deploy goes on.
func (s *stepper) forgetChecks() {
	if s.Record.End() == nil {
		clear(s.read)
		s.forgetOld()
	}
}

// checkRequirements ends the deploy before anything is written if a requirement doesn't hold.
func (s *stepper) checkRequirements(ctx context.Context) {
	s.forgetOld()
	err := s.look(ctx)
	if err == nil {
		err = s.awaitRequirements(ctx)
	}
	s.Record.Add(record.Checked{Failure: s.Fail(ctx, err)})
}

// awaitRequirements waits for requirements that may take a while to hold.
func (s *stepper) awaitRequirements(ctx context.Context) error {
	defer s.tell()
	for _, p := range s.Record.Plan().Foreseen() {
		step, _ := s.Record.Plan().Step(p.Name)
		if check := s.seen[p.Name].Check; p.Refuses && step.Within > 0 && check != nil && check.Err == nil {
			reading := s.now()
			answer, err := s.await(ctx, report.PhaseName(p.Part), step)
			if err != nil {
				return err
			}
			s.found(p.Name, answer)
			s.read[p.Name] = reading
		}
	}
	return nil
}

// await waits until the checks of a step hold, for as long as the step says.
func (s *stepper) await(ctx context.Context, phase report.PhaseName, step nodemap.Step) (steps.Answer, error) {
	checks, err := s.checksOf(ctx, step)
	if err != nil {
		return steps.Answer{Err: err}, nil
	}
	until := time.Now().Add(time.Duration(step.Within))
	answer, said := steps.Answer{Holds: true}, ""
	for _, check := range checks {
		err := s.Session.Retry(ctx, func() (err error) {
			answer, err = s.asker().Await(ctx, check, max(0, time.Until(until)), func(saw string) {
				if same := spans.ReplaceAllString(saw, ""); same != said {
					said = same
					s.Log.Line(phase, step.Name+": waiting: "+saw)
				}
			})
			return err
		})
		if err != nil || !answer.Holds {
			return answer, err
		}
	}
	return answer, nil
}

// spans are time spans in what a command prints, such as "after 3 ms". They differ each time, and are no news.
var spans = regexp.MustCompile(`\b\d+(\.\d+)? ?(ms|milliseconds|s|seconds)\b`)

// AsksAhead reports whether [Worker.Ahead] can find a requirement that doesn't hold.
func (w *Worker) AsksAhead() bool {
	return w.job.HasSteps() && slices.ContainsFunc(w.job.Node.Before, func(s nodemap.Step) bool {
		return steps.Checked(s) || s.When != nil || len(programsOf(s)) > 0
	})
}
