package hosttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Steps asks and acts on a node of a site.
type Steps struct {
	*Node
	actor action.Actor
}

// Ask answers "is NAME". What the node has not been told is a question without an answer. It has all programs but
// those that it "lacks".
func (h Steps) Ask(ctx context.Context, checks []nodemap.Check) (answers []steps.Answer, err error) {
	if h.UnnoticedAsks {
		h.Update(func() {
			if answers = h.answers(checks); h.Disconnected {
				answers, err = nil, errGone
			}
		})
		return answers, err
	}
	var asked []string
	for _, check := range checks {
		if check.Fact == "file" {
			asked = append(asked, check.Args["path"])
		} else if check.Fact != "program" {
			asked = append(asked, check.Run.Words[len(check.Run.Words)-1])
		}
	}
	call := ""
	if len(asked) > 0 {
		call = "ask " + strings.Join(asked, ",")
	}
	if err := h.seam(ctx, call, func() error { answers = h.answers(checks); return nil }); err != nil {
		return nil, err
	}
	return answers, nil
}

func (h Steps) answers(checks []nodemap.Check) (answers []steps.Answer) {
	for _, check := range checks {
		if check.Fact == "program" {
			answers = append(answers, steps.Answer{Holds: !h.Checks["lacks "+check.Args["name"]]})
			continue
		}
		if path := check.Args["path"]; check.Fact == "file" {
			answer := steps.Answer{Holds: h.Checks[path], Differs: []match.Difference{{At: "mode", From: "0600", To: "0644"}, {From: steps.OtherContent}}}
			answers = append(answers, answer)
			continue
		}
		if i := slices.IndexFunc(check.Programs, func(path string) bool { return h.Checks["lacks "+path] && !h.Valid[path] }); i >= 0 {
			answers = append(answers, steps.Answer{Err: fmt.Errorf("%w: %s", question.ErrNotCopied, check.Programs[i])})
			continue
		}
		if len(check.Run.Words) != 2 || check.Run.Words[0] != "is" {
			panic(fmt.Sprintf("the host in memory does not know the check %v", check.Run.Words))
		}
		name := check.Run.Words[1]
		holds, known := h.Checks[name]
		answer := steps.Answer{Holds: holds, Saw: map[bool]string{true: "yes", false: "no " + Private}[holds]}
		if !known {
			answer = steps.Answer{Err: errors.New("no answer")}
		}
		answers = append(answers, answer)
	}
	return answers
}

func (h Steps) Await(ctx context.Context, check nodemap.Check, within time.Duration, progress func(string)) (steps.Answer, error) {
	for began := time.Now(); ; time.Sleep(time.Second) {
		answers, err := h.Ask(ctx, []nodemap.Check{check})
		if err != nil {
			return steps.Answer{}, err
		}
		if ctx.Err() != nil {
			return steps.Answer{}, ctx.Err()
		}
		if answers[0].Holds || time.Since(began) >= within {
			return answers[0], err
		}
		saw := answers[0].Saw
		if h.Checks["slow"] {
			saw = fmt.Sprintf("connection refused after %d ms", time.Since(began).Milliseconds())
		}
		progress(saw)
	}
}

func (h Steps) Do(ctx context.Context, step nodemap.Step, output io.Writer) error {
	acted := false
	err := h.seam(ctx, "do "+step.Name, func() error {
		if err := h.note(step); err != nil {
			return err
		}
		if acted = true; !step.OnDeployer() || !step.Undo.IsZero() {
			h.stays = append(h.stays, step.Name)
		}
		h.deeds |= didStep
		if !step.OnDeployer() {
			h.risks("the step " + step.Name)
		}
		h.lastCommand = stepCommand{step: step.Name, reboots: h.Reboots, ends: h.Now.Add(h.StepTime)}
		h.lastCommand.err = h.act(step)
		return h.lastCommand.err
	})
	if acted {
		fmt.Fprintf(output, "doing %s\nwithout an end", step.Name)
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// Outcome is outcome.sh. The host knows the exit status of an action that has ended without cutting the connection itself.
func (h Steps) Outcome(ctx context.Context, step nodemap.Step, _ time.Time) (outcome action.Outcome, err error) {
	err = h.seam(ctx, "outcome "+step.Name, func() error {
		isNoted := slices.ContainsFunc(h.OpenSteps, func(line string) bool {
			return strings.HasPrefix(line, h.actor.RunID+" ") && strings.HasSuffix(line, " "+step.Name)
		})
		switch last := h.lastCommand; {
		case !isNoted || step.OnDeployer():
			outcome.State = action.Repeatable
		case last.step != step.Name || last.reboots != h.Reboots || remote.IsLost(last.err):
			outcome.State = action.Unknown
		case h.Now.Before(last.ends):
			outcome.State = action.Running
		default:
			outcome = action.Outcome{State: action.Ended, Err: last.err}
		}
		return nil
	})
	if outcome.State == action.Running {
		time.Sleep(5 * time.Second)
	}
	return outcome, err
}

// stepCommand is the record of acting.sh.
type stepCommand struct {
	step    string
	reboots int
	ends    time.Time
	err     error
}

// note is that of notes.sh.
func (h Steps) note(step nodemap.Step) error {
	a := h.actor
	part, systems := "after", []string{a.Node.Toplevel.String(), a.Variant}
	if slices.ContainsFunc(a.Node.Before, func(s nodemap.Step) bool { return s.Name == step.Name }) {
		part, systems = "before", []string{a.OldSystem}
	}
	foreign := func(line string) bool {
		return !strings.HasPrefix(line, a.RunID+" ") && !slices.ContainsFunc(a.Earlier, func(s host.OpenStep) bool { return s.Line() == line })
	}
	switch {
	case step.Run.Words[0] == "yield" || slices.ContainsFunc(h.OpenSteps, foreign):
		return &remote.ExitError{Doing: "dump", Status: 75, Words: "another deploy"}
	case !a.Node.NoSystem && !slices.Contains(systems, h.Running):
		return &remote.ExitError{Doing: step.Name, Status: 75, Words: "somebody has switched the host to " + h.Running + " meanwhile"}
	}
	h.forget(step.Name)
	h.OpenSteps, h.FailedBeforeSteps = append(h.OpenSteps, strings.Join([]string{a.RunID, part, a.Node.Toplevel.String(), step.Name}, " ")), a.FailedBefore
	return nil
}

// OpenStepNames has the names of the open steps.
func (m *Machine) OpenStepNames() string {
	var names []string
	for _, line := range m.OpenSteps {
		names = append(names, line[strings.LastIndex(line, " ")+1:])
	}
	return strings.Join(names, " ")
}

func (h Steps) forget(step string) {
	h.OpenSteps = slices.DeleteFunc(h.OpenSteps, func(line string) bool { return strings.HasSuffix(" "+line, " "+step) })
}

// act does what the action of a step does.
func (h Steps) act(step nodemap.Step) error {
	switch step.Run.Words[0] {
	case "do":
		h.Checks[step.Name] = true
	case "nothing":
	case "lock out":
		h.LockedOut, h.lockedOutBy = true, step.Name
	case "cut off":
		h.LockedOut, h.lockedOutBy, h.Disconnected = true, step.Name, true
		return &remote.Error{Kind: remote.Lost, Doing: "cutting off", Words: "gone"}
	case "break":
		h.FailUnit("db.service") // which the secret db restarts
	case "repair":
		h.FailedUnits = nil
	case "reboot":
		h.Reboot()
	case "vanish", "lose":
		if h.Checks["finishes"] {
			h.Checks[step.Name] = true
		}
		h.Disconnected, h.Gone = true, step.Run.Words[0] == "vanish"
		return &remote.Error{Kind: remote.Lost, Doing: "vanish", Words: "gone"}
	case "fail":
		return message.Quoting("exit status 1", Private)
	default:
		panic(fmt.Sprintf("the host in memory does not know the action %v", step.Run.Words))
	}
	return nil
}

func (h Steps) Undo(ctx context.Context, step nodemap.Step, output io.Writer) (err error) {
	if step.Undo.IsZero() {
		panic("the step " + step.Name + " has no undo")
	}
	undo := func() error {
		if err := h.undoStep(step.Name); err != nil {
			return err
		}
		if !h.Disconnected {
			h.forget(step.Name)
		}
		return ctx.Err()
	}
	fmt.Fprintln(output, "undoing", step.Name)
	if !step.OnDeployer() {
		return h.seam(ctx, "undo "+step.Name, undo)
	}
	h.site.saw(h.Name, "undo "+step.Name)
	h.Update(func() {
		if !h.Killed {
			err = undo()
		}
	})
	return err
}

// undoStep does what the undo of a step does.
func (m *Node) undoStep(name string) error {
	if m.Checks["stuck"] {
		return message.Quoting("exit status 2", Private)
	}
	if m.lockedOutBy == name {
		m.LockedOut, m.lockedOutBy = false, ""
	}
	m.Checks[name], m.undone = false, append(m.undone, name)
	m.stays = slices.DeleteFunc(m.stays, func(stays string) bool { return stays == name })
	return nil
}

func (h Steps) Contents(_ context.Context, files []nodemap.Put) ([]action.Content, error) {
	var paths []string
	all := make([]action.Content, len(files))
	for i, put := range files {
		paths = append(paths, put.Path)
		all[i] = action.Content{Found: []byte("old\n"), Wanted: []byte(put.Text.String())}
	}
	h.site.saw(h.Name, "read "+strings.Join(paths, ","))
	return all, nil
}

func (h Steps) Undoable(step nodemap.Step) (activate.Undoable, error) {
	return activate.Undoable{Kind: activate.StepCommand, Name: step.Name, Undo: strings.Join(step.Undo.Words, " ")}, nil
}

func (h Steps) Remember(ctx context.Context) error {
	return h.seam(ctx, "remember", func() error {
		h.FailedBeforeSteps = h.actor.FailedBefore
		return ctx.Err()
	})
}

// Close is close.sh.
func (h Steps) Close(ctx context.Context, keep ...host.OpenStep) error {
	return h.seam(ctx, "close", func() error {
		runOf := func(line string) string { return strings.Fields(line)[0] }
		h.OpenSteps = slices.DeleteFunc(h.OpenSteps, func(line string) bool {
			return runOf(line) == h.actor.RunID || slices.ContainsFunc(h.actor.Earlier, func(s host.OpenStep) bool { return runOf(s.Line()) == runOf(line) })
		})
		for _, step := range keep {
			h.OpenSteps = append(h.OpenSteps, step.Line())
		}
		return ctx.Err()
	})
}

// Try unlocks a node whose boot waits for that. The first try of all is too early.
func (h Steps) Try(ctx context.Context, step nodemap.Step, output io.Writer) error {
	if err := passTime(ctx, h.Latency/7); err != nil {
		return err
	}
	if !h.site.HasCall(h.Name + " too early") {
		h.site.saw(h.Name, "too early")
		return errors.New("refused")
	}
	if step.Run.Words[0] == "fail" {
		_, _ = io.WriteString(output, "no key fits\n")
		return errors.New("wrong passphrase")
	}
	h.site.saw(h.Name, "try "+step.Name)
	if step.Run.Words[0] != "nothing" {
		h.DiskLocked.Store(false)
	}
	if step.Run.Words[0] == "vanish" {
		<-ctx.Done()
	}
	return ctx.Err()
}
