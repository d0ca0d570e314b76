package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/match"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// stepsOf reads steps of a test, such as "drain!/enable dump:x=y", which are separated by blanks:
//
//	NAME       a step; its check is "is NAME" if it has one
//	?          it has a check
//	!          it has an action, which makes its check hold
//	-          it has an action that fails
//	~          it has an action that changes nothing
//	#          it has an action during which the host vanishes
//	%          it has an action during which the connection is lost
//	&          it has an action that isn't begun, because another deploy is at work
//	@          it has an action during which the host reboots
//	^          it has an action after which nobody can log in
//	$          it has an action that breaks a unit
//	+          it has an action that repairs all units
//	/          it has an undo
//	<          it sends the host back
//	*          it is taken always
//	>          its commands run on the deployer
//	GUARD:     comes first: its guard is "is GUARD"
func stepsOf(text string) []nodemap.Step {
	var all []nodemap.Step
	is := func(name string) *nodemap.Check {
		return &nodemap.Check{Name: name, Run: nodemap.Command{Words: []string{"is", name}}}
	}
	for word := range strings.FieldsSeq(text) {
		guard, rest, guarded := strings.Cut(word, ":")
		if !guarded {
			rest = word
		}
		name := strings.TrimRight(rest, "?!-~#%&@^$+/<*>")
		s := nodemap.Step{Name: name}
		if guarded {
			s.When = is(guard)
		}
		for _, mark := range rest[len(name):] {
			switch mark {
			case '?':
				s.Check = is(name)
			case '!':
				s.Run = nodemap.Command{Words: []string{"do", name}}
			case '-':
				s.Run = nodemap.Command{Words: []string{"fail"}}
			case '~':
				s.Run = nodemap.Command{Words: []string{"nothing"}}
			case '#':
				s.Run = nodemap.Command{Words: []string{"vanish"}}
			case '&':
				s.Run = nodemap.Command{Words: []string{"yield"}}
			case '%':
				s.Run = nodemap.Command{Words: []string{"lose"}}
			case '^':
				s.Run = nodemap.Command{Words: []string{"lock out"}}
			case '$':
				s.Run = nodemap.Command{Words: []string{"break"}}
			case '+':
				s.Run = nodemap.Command{Words: []string{"repair"}}
			case '@':
				s.Run = nodemap.Command{Words: []string{"reboot"}}
			case '/':
				s.Undo = nodemap.Command{Words: []string{"undo", name}}
			case '<':
				s.GoBack = true
			case '*':
				s.Always = true
			case '>':
				s.On = "deployer"
			}
		}
		all = append(all, s)
	}
	return all
}

// hand asks and acts on a member of a site.
type hand struct {
	*member
	actor action.Actor
}

// Ask answers "is NAME". What the member has not been told is a question without an answer. It has all programs but
// those that it "lacks".
func (h hand) Ask(ctx context.Context, checks []nodemap.Check) (answers []steps.Answer, err error) {
	if h.unnoticedAsks {
		h.touch(func() {
			if answers = h.answers(checks); h.dead {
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

func (h hand) answers(checks []nodemap.Check) (answers []steps.Answer) {
	for _, check := range checks {
		if check.Fact == "program" {
			answers = append(answers, steps.Answer{Holds: !h.holds["lacks "+check.Args["name"]]})
			continue
		}
		if path := check.Args["path"]; check.Fact == "file" {
			answer := steps.Answer{Holds: h.holds[path], Differs: []match.Difference{{At: "mode", From: "0600", To: "0644"}, {From: steps.OtherContent}}}
			answers = append(answers, answer)
			continue
		}
		if len(check.Run.Words) != 2 || check.Run.Words[0] != "is" {
			panic(fmt.Sprintf("the host in memory does not know the check %v", check.Run.Words))
		}
		name := check.Run.Words[1]
		holds, known := h.holds[name]
		answer := steps.Answer{Holds: holds, Saw: map[bool]string{true: "yes", false: "no"}[holds]}
		if !known {
			answer = steps.Answer{Err: errors.New("no answer")}
		}
		answers = append(answers, answer)
	}
	return answers
}

func (h hand) Await(ctx context.Context, check nodemap.Check, within time.Duration, progress func(string)) (steps.Answer, error) {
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
		if h.holds["slow"] {
			saw = fmt.Sprintf("connection refused after %d ms", time.Since(began).Milliseconds())
		}
		progress(saw)
	}
}

func (h hand) Do(ctx context.Context, step nodemap.Step, output io.Writer) error {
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
		return h.act(step)
	})
	if acted {
		fmt.Fprintf(output, "doing %s\nwithout an end", step.Name)
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// note is that of notes.sh.
func (h hand) note(step nodemap.Step) error {
	a := h.actor
	part, systems := "after", []string{a.Node.Toplevel.String(), a.Variant}
	if slices.ContainsFunc(a.Node.Before, func(s nodemap.Step) bool { return s.Name == step.Name }) {
		part, systems = "before", []string{a.OldSystem}
	}
	foreign := func(line string) bool {
		return !strings.HasPrefix(line, a.RunID+" ") && !slices.ContainsFunc(a.Earlier, func(s host.OpenStep) bool { return s.Line() == line })
	}
	switch {
	case step.Run.Words[0] == "yield" || slices.ContainsFunc(h.open, foreign):
		return &remote.ExitError{Doing: "dump", Status: 75, Words: "another deploy"}
	case !a.Node.NoSystem && !slices.Contains(systems, h.runs):
		return &remote.ExitError{Doing: step.Name, Status: 75, Words: "somebody has switched the host to " + h.runs + " meanwhile"}
	}
	h.forget(step.Name)
	h.open, h.failedBeforeSteps = append(h.open, strings.Join([]string{a.RunID, part, a.Node.Toplevel.String(), step.Name}, " ")), a.FailedBefore
	return nil
}

// openSteps has the names of the open steps.
func (m *machine) openSteps() string {
	var names []string
	for _, line := range m.open {
		names = append(names, line[strings.LastIndex(line, " ")+1:])
	}
	return strings.Join(names, " ")
}

func (h hand) forget(step string) {
	h.open = slices.DeleteFunc(h.open, func(line string) bool { return strings.HasSuffix(" "+line, " "+step) })
}

// act does what the action of a step does.
func (h hand) act(step nodemap.Step) error {
	switch step.Run.Words[0] {
	case "do":
		h.holds[step.Name] = true
	case "nothing":
	case "lock out":
		h.lockedOut = true
	case "break":
		h.fail("db.service") // which the secret db restarts
	case "repair":
		h.failed = nil
	case "reboot":
		h.reboot()
	case "vanish", "lose":
		h.dead, h.gone = true, step.Run.Words[0] == "vanish"
		return &remote.Error{Kind: remote.Lost, Doing: "vanish", Words: "gone"}
	case "fail":
		return errors.New("exit status 1")
	default:
		panic(fmt.Sprintf("the host in memory does not know the action %v", step.Run.Words))
	}
	return nil
}

func (h hand) Undo(ctx context.Context, step nodemap.Step, output io.Writer) (err error) {
	if step.Undo.IsZero() {
		panic("the step " + step.Name + " has no undo")
	}
	undo := func() error {
		if h.holds["stuck"] {
			return errors.New("exit status 2")
		}
		h.holds[step.Name], h.undone = false, append(h.undone, step.Name)
		if h.stays = slices.DeleteFunc(h.stays, func(name string) bool { return name == step.Name }); !h.dead {
			h.forget(step.Name)
		}
		return ctx.Err()
	}
	fmt.Fprintln(output, "undoing", step.Name)
	if !step.OnDeployer() {
		return h.seam(ctx, "undo "+step.Name, undo)
	}
	h.site.saw(h.name, "undo "+step.Name)
	h.touch(func() {
		if !h.killed {
			err = undo()
		}
	})
	return err
}

func (h hand) Contents(_ context.Context, files []nodemap.Put) ([]action.Content, error) {
	var paths []string
	all := make([]action.Content, len(files))
	for i, put := range files {
		paths = append(paths, put.Path)
		all[i] = action.Content{Found: []byte("old\n"), Wanted: []byte(put.Text.String())}
	}
	h.site.saw(h.name, "read "+strings.Join(paths, ","))
	return all, nil
}

func (h hand) Remember(ctx context.Context) error {
	return h.seam(ctx, "remember", func() error {
		h.failedBeforeSteps = h.actor.FailedBefore
		return ctx.Err()
	})
}

// Close is close.sh.
func (h hand) Close(ctx context.Context, keep ...host.OpenStep) error {
	return h.seam(ctx, "close", func() error {
		runOf := func(line string) string { return strings.Fields(line)[0] }
		h.open = slices.DeleteFunc(h.open, func(line string) bool {
			return runOf(line) == h.actor.RunID || slices.ContainsFunc(h.actor.Earlier, func(s host.OpenStep) bool { return runOf(s.Line()) == runOf(line) })
		})
		for _, step := range keep {
			h.open = append(h.open, step.Line())
		}
		return ctx.Err()
	})
}

// runSteps deploys nodes that all have these steps.
func (s *site) runSteps(ctx context.Context, toplevel, names, before, after string, change func(*Fleet)) fleetRun {
	var nodes []nodemap.Node
	for _, name := range strings.Fields(names) {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Before: stepsOf(before), After: stepsOf(after)})
	}
	return s.runNodes(ctx, nodes, change)
}

// did are the calls of a run without those that every deploy has.
func (s *site) did() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	calls := slices.DeleteFunc(slices.Clone(s.calls), func(call string) bool {
		_, what, _ := strings.Cut(call, " ")
		return slices.Contains([]string{"connect", "probe", "accept", "doubt", "login", "reopen"}, what)
	})
	return strings.ReplaceAll(strings.Join(calls, ", "), "accept finalize", "finalize")
}

// ended compares how a node has ended, with the reason if one is wanted, and what was done meanwhile.
func (s *site) ended(t *testing.T, r report.Result, want, did string) {
	t.Helper()
	text := string(r.Verdict)
	if r.Reason != "" && strings.Contains(want, ":") {
		text += ": " + r.Reason
	}
	if text != want {
		t.Errorf("got %s\nwant %s", text, want)
	}
	if diff := cmp.Diff(did, s.did()); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
}
