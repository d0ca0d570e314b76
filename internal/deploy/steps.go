package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// take deals with the step of the present phase, and looks at the host where that may have changed it.
func (s *stepper) take(ctx context.Context) {
	phase := s.Record.Phase()
	step := phase.Part.Of(s.Record.Plan().Node)[phase.Index]
	e := record.Stepped{Taken: steps.Taken{Name: step.Name, Module: step.Module, Part: phase.Part, State: steps.Failed}}
	err := s.attempt(ctx, step, &e)
	if s.Record.Plan().Preceded || s.Record.End() != nil {
		return // the step did not get the lock
	}
	// The guard may have acted while the connection was lost, or still be at it. Nothing that the host shows counts until then.
	wasCutOff := errors.Is(err, profile.ErrCutOff)
	if err != nil && !wasCutOff && ctx.Err() == nil && errors.Is(s.Guard.Check(ctx), profile.ErrCutOff) {
		err, wasCutOff = profile.ErrCutOff, true
	}
	if err != nil {
		e.Saw, e.Failure = err.Error(), s.Fail(ctx, err)
	}
	s.Record.Add(e)
	switch p, after := s.Record.Plan(), phase.Part == steps.After; {
	case e.Failure == nil:
		// The connection may have been lost because the host has rebooted.
		if e.Reconnected && !s.lookAfter(ctx, e) {
			return
		}
		// The next step may return the host to its pool. After the last one, the review asks the same.
		stepsFollow := after && s.Record.Steps().Untaken() != ""
		noEntryFollows := p.Reboot.IsDue() || !p.Goal.Boots()
		changedUpToDateHost := e.Changed && p.Work == steps.Nothing
		if !stepsFollow || !(noEntryFollows || changedUpToDateHost) {
			return
		}
		stillRunsSystem := s.lookAfter(ctx, e)
		if stillRunsSystem && e.Changed {
			s.login(ctx)
		}
	case !e.Failure.Interrupted && (after || e.Failure.Lost || wasCutOff):
		runsSystem := s.lookAfter(ctx, e)
		// The steps so far may have locked us out. A rollback undoes them, but one by a reboot would come too late for that.
		if way := s.Record.Outcome().WayBack(); runsSystem && after && !e.Yielded && (way.Stays() || way.Reboot) {
			s.login(ctx)
		}
	}
}

// lookAfter reads the host after a step, and reports whether it still runs the system that it should.
func (s *stepper) lookAfter(ctx context.Context, e record.Stepped) bool {
	now, failure := s.Look(ctx)
	return s.Record.Add(record.Looked{Why: e.Why(), Old: e.Part == steps.Before, SameBoot: e.Reconnected && e.Failure == nil, Host: now, Failure: failure})
}

// attempt takes a step. The event says what was done, also after an error.
func (s *stepper) attempt(ctx context.Context, step nodemap.Step, e *record.Stepped) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.copied = true
	if err := s.look(ctx); err != nil { // questions whose programs the copy has brought
		return err
	}
	if guard := s.seen[step.Name].Guard; step.When != nil {
		switch {
		case guard == nil:
			return fmt.Errorf("its condition (%s) was not checked", steps.DescribeCheck(*step.When))
		case guard.Err != nil:
			return fmt.Errorf("when %w", guard.Err)
		case !guard.Holds:
			e.State, e.Saw = steps.Skipped, steps.Unmet(steps.DescribeCheck(*step.When))
			return nil
		}
	}
	if e.Part == steps.After || step.Acts() {
		if err := s.watch(ctx, e.Part); err != nil {
			return err
		}
	}
	if steps.Checked(step) {
		switch answer, err := s.answerNow(ctx, e.Part, step); {
		case err != nil || answer.Err != nil:
			return cmp.Or(err, answer.Err)
		case answer.Holds:
			e.State = steps.Holds
			return nil
		case !step.Acts():
			return notHolding("check did not pass", step, answer)
		case step.Always: // it may have held a moment ago, and its action makes later steps due
			s.found(step.Name, answer)
			s.tell()
		}
	}
	if !s.Session.Alive() {
		if err := s.Session.Reopen(ctx); err != nil {
			return err
		}
	}
	if !s.lock.take(ctx) {
		return nil
	}
	if err := s.protect(ctx, step); err != nil {
		return err
	}
	name := step.Name
	if step.Why != "" {
		name += " (" + step.Why + ")"
	}
	s.Log.Line(s.Record.Phase().Name, strings.TrimSuffix(name+": "+steps.DescribeAction(step), ": "))
	isChecked, err := s.perform(ctx, step, e)
	e.Yielded = action.Disturbed(err)
	if e.Changed = !e.Yielded; err != nil {
		return err
	}
	if steps.Checked(step) && !isChecked {
		switch answer, err := s.await(ctx, s.Record.Phase().Name, step); {
		case err != nil || answer.Err != nil:
			return fmt.Errorf("reading its check after the action: %w", cmp.Or(err, answer.Err))
		case !answer.Holds:
			return notHolding("the action succeeded, but the check did not pass", step, answer)
		}
	}
	e.State = steps.Done
	return nil
}

// protect gives the guard a step that is about to act on the host. Any other step must only not follow the guard's undos.
func (s *stepper) protect(ctx context.Context, step nodemap.Step) error {
	if step.OnDeployer() || step.Get != nil {
		return s.Guard.Check(ctx)
	}
	undoable, err := s.deployActor().Undoable(step)
	if err != nil {
		return err
	}
	return s.Guard.Protect(ctx, undoable)
}

func notHolding(text string, step nodemap.Step, answer steps.Answer) message.Message {
	if step.Within != 0 {
		text += fmt.Sprintf(" within %v", time.Duration(step.Within))
	}
	return message.Quoting(text, answer.Saw)
}

// answerNow reads the checks of a step, unless an earlier answer still counts. A requirement has time to hold;
// an action need not wait for that.
func (s *stepper) answerNow(ctx context.Context, part steps.Part, step nodemap.Step) (steps.Answer, error) {
	fresh := part == steps.Before || time.Since(s.read[step.Name].at) <= freshAnswer
	switch earlier := s.seen[step.Name].Check; {
	case fresh && s.counts(step.Name) && (earlier.Holds || step.Acts()):
		return *earlier, nil
	case !step.Acts():
		return s.await(ctx, s.Record.Phase().Name, step)
	}
	checks, err := s.checksOf(ctx, step)
	if err != nil {
		return steps.Answer{Err: err}, nil
	}
	answers, err := s.ask(ctx, checks)
	if err != nil {
		return steps.Answer{}, err
	}
	return s.forced(step, together(answers)), nil
}

// deployActor acts for this deploy.
func (s *stepper) deployActor() Actor {
	p := s.Record.Plan()
	return s.actor(action.Actor{
		RunID: s.ID, Force: p.Force, Earlier: p.Host.OpenSteps, Copied: s.copied, Variant: p.ToRun(),
		FailedBefore: s.Record.Steps().Watching().Failed, Outage: s.outage(),
	})
}

// keptOutput is how many bytes of a step's output its record has.
const keptOutput = 8 << 10

// act runs the action or the undo of a step. It passes on what that prints, and keeps the end for the step's record.
func (s *stepper) act(step nodemap.Step, do func(Actor, io.Writer) error) error {
	s.tools.Acted.Add(1)
	defer s.tools.Acted.Add(1)
	s.printed = child.Tail{Limit: keptOutput}
	phase := s.Record.Phase().Name
	output := &report.Lines{Line: func(text string) {
		if !s.Log.Withholds {
			_, _ = s.printed.Write([]byte(text + "\n"))
		}
		s.Log.Say(report.Progress{Phase: phase, Text: text, FromHost: !step.OnDeployer(), FromStep: step.OnDeployer()})
	}}
	defer output.Flush()
	return do(s.deployActor(), output)
}

// takePrinted returns what a step has printed, once.
func (s *stepper) takePrinted() string {
	text := strings.TrimRight(strings.ToValidUTF8(s.printed.Text(), "�"), "\n")
	s.printed = child.Tail{}
	return text
}

// retryPause is the time between two tries of a step during a reboot.
const retryPause = 2 * time.Second

// recentLines is how many lines of such a step are remembered: more than ssh prints about a wrong key.
const recentLines = 50

// whileDown prepares [profile.Work.WhileDown].
func (s *stepper) whileDown() func(context.Context) []steps.Taken {
	actor, all := s.deployActor(), s.Record.Plan().DuringReboot()
	return func(ctx context.Context) (taken []steps.Taken) {
		for _, step := range all {
			if ctx.Err() == nil {
				taken = append(taken, s.repeat(ctx, actor, step))
			}
		}
		return taken
	}
}

// repeat tries a step until it succeeds or ctx ends. Most tries fail in the same way, so it leaves out the lines that
// it has just shown.
func (s *stepper) repeat(ctx context.Context, actor Actor, step nodemap.Step) steps.Taken {
	taken := steps.Taken{Name: step.Name, Part: steps.DuringReboot, State: steps.Failed, Changed: true, Saw: "its first try had not ended"}
	s.Log.Line(report.Reboot, step.Name+": "+steps.DescribeAction(step))
	var shown []string
	output := &report.Lines{Line: func(text string) {
		if same := spans.ReplaceAllString(text, ""); !slices.Contains(shown, same) {
			shown = append(shown[max(0, len(shown)-recentLines):], same)
			s.Log.Say(report.Progress{Phase: report.Reboot, Text: text, FromStep: true})
		}
	}}
	for ctx.Err() == nil {
		err := actor.Try(ctx, step, output)
		output.Flush()
		s.tools.Acted.Add(1)
		if err == nil {
			taken.State, taken.Saw = steps.Done, ""
			s.Log.Line(report.Reboot, step.Name+": done")
			break
		}
		if ctx.Err() == nil {
			taken.Saw = err.Error()
		}
		wait.For(ctx, retryPause)
	}
	return taken
}
