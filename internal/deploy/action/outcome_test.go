package action

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestOutcomeOf(t *testing.T) {
	run := nodemap.Step{Run: nodemap.Command{Words: []string{"migrate"}}, Timeout: nodemap.Duration(time.Minute)}
	file, drain := nodemap.Step{Put: &nodemap.Put{}}, nodemap.Step{Place: places["on the deployer"]}
	for _, tt := range []struct {
		answer string
		step   nodemap.Step
		after  time.Duration
		want   State
		err    string
	}{
		{"running", run, time.Minute, Running, ""},
		{"running", run, 2 * time.Minute, Unknown, ""},
		{"not begun", run, 0, Repeatable, ""},
		{"unknown", run, 0, Unknown, ""},
		{"unknown", file, 0, Repeatable, ""},
		{"unknown", drain, 0, Repeatable, ""},
		{"exit 0", run, time.Hour, Ended, ""},
		{"exit 3", run, 0, Ended, "migrate: exit status 3"},
		{"exit 124", run, time.Minute, Ended, "it took longer than 1m0s"},
		{"exit 141", run, 0, Unknown, ""},
	} {
		got, ok := outcomeOf(tt.answer, tt.step, time.Now().Add(-tt.after))
		if !ok || got.State != tt.want || (got.Err == nil) != (tt.err == "") || (got.Err != nil && !strings.Contains(got.Err.Error(), tt.err)) {
			t.Errorf("%q after %v: got %+v, %t", tt.answer, tt.after, got, ok)
		}
	}
	for _, answer := range []string{"", "0", "exit ", "exit 0\nexit 1"} {
		if got, ok := outcomeOf(answer, run, time.Now()); ok {
			t.Errorf("%q: got %+v", answer, got)
		}
	}
}

// breaking is a connection that breaks when the command prints "begun". The host then sees its input end, unless it is silent.
type breaking struct {
	remotetest.Here
	t      *testing.T
	silent bool
}

func (c breaking) Session(_ context.Context, s remote.Session) (int, error) {
	input, feed := io.Pipe()
	broken, ended := make(chan struct{}), make(chan struct{})
	go func() { _, _ = io.Copy(feed, s.Stdin) }()
	go func() {
		defer close(ended)
		output := &brokenOutput{Writer: s.Stdout, broken: broken}
		if c.silent {
			output.blocks = c.t.Context().Done()
		}
		_, _ = c.Here.Session(c.t.Context(), remote.Session{Command: s.Command, Stdin: input, Stdout: output, Stderr: io.Discard})
	}()
	c.t.Cleanup(func() { <-ended })
	select {
	case <-broken:
	case <-ended:
	}
	_ = s.Stdin.Close()
	if !c.silent {
		_ = feed.Close()
	}
	return remote.NoStatus, errors.New("the cable is cut")
}

// brokenOutput takes nothing from "begun" on. It fails then, which closes the command's pipe, but only when blocks is closed.
type brokenOutput struct {
	io.Writer
	broken chan struct{}
	blocks <-chan struct{}
}

func (o *brokenOutput) Write(p []byte) (int, error) {
	if !strings.Contains(string(p), "begun") {
		return o.Writer.Write(p)
	}
	close(o.broken)
	if o.blocks != nil {
		<-o.blocks
	}
	return 0, io.ErrClosedPipe
}

// lose begins a step, and loses its connection. The actor then has a new one.
func lose(t *testing.T, a *Actor, step nodemap.Step, silent bool, patience time.Duration) {
	t.Helper()
	lost := *a
	lost.Host = remote.New(breaking{t: t, silent: silent}, remote.Settings{Patience: patience})
	if err := lost.Do(t.Context(), step, io.Discard); !remote.IsLost(err) {
		t.Fatalf("the connection was not lost: %v", err)
	}
}

func TestACommandOutlivesItsConnection(t *testing.T) {
	tooltest.Linux(t, "only there a command can print to a closed connection")
	tooltest.Slow(t)
	t.Parallel()
	const chatter = "sleep 1; head -c 1000000 /dev/zero; "
	for name, tt := range map[string]struct {
		script  string
		timeout time.Duration
		silent  bool
		// patience is that of the host, and away how long the deployer takes to come back.
		patience, away time.Duration
		want           State
		err            string
	}{
		"it prints to a closed connection":    {script: chatter, patience: time.Minute, want: Ended},
		"it prints to a silent one":           {script: chatter, silent: true, patience: 2 * time.Second, want: Ended},
		"it fails":                            {script: "sleep 1; exit 3", patience: time.Minute, want: Ended, err: "exit status 3"},
		"it takes too long":                   {script: "sleep 60", timeout: 2 * time.Second, patience: time.Minute, want: Ended, err: "longer than 2s"},
		"it outlasts the host's patience":     {script: "sleep 12", patience: 4 * time.Second, want: Ended},
		"silence gets more time":              {script: "sleep 5", silent: true, patience: time.Second, away: 7 * time.Second, want: Ended},
		"the deployer stays away":             {script: "sleep 60", patience: time.Second, away: 6 * time.Second, want: Unknown},
		"a stopped command's 0 is no success": {script: "trap 'exit 0' TERM; sleep 60 & wait", patience: time.Second, away: 6 * time.Second, want: Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a, began := actor(t), time.Now()
			a.Outage = 20 * time.Second
			step := nodemap.Step{Name: "migrate", Run: nodemap.Command{Script: "echo begun; " + tt.script}, Timeout: nodemap.Duration(tt.timeout)}
			lose(t, a, step, tt.silent, tt.patience)
			time.Sleep(tt.away)
			got, err := a.Outcome(t.Context(), step, began)
			for err == nil && got.State == Running {
				got, err = a.Outcome(t.Context(), step, began)
			}
			if err != nil || got.State != tt.want || (got.Err == nil) != (tt.err == "") || (got.Err != nil && !strings.Contains(got.Err.Error(), tt.err)) {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

func TestOutcomeIsThatOfTheSameStep(t *testing.T) {
	t.Parallel()
	a := actor(t)
	first := nodemap.Step{Name: "dump", Run: nodemap.Command{Words: []string{"true"}}}
	second := nodemap.Step{Name: "migrate", Run: first.Run}
	expect := func(when string, step nodemap.Step, want State) {
		t.Helper()
		if got, err := a.Outcome(t.Context(), step, time.Now()); err != nil || got != (Outcome{State: want}) {
			t.Errorf("%s: got %+v, %v", when, got, err)
		}
	}
	expect("on a new host", first, Repeatable)
	if err := a.Do(t.Context(), first, io.Discard); err != nil {
		t.Fatal(err)
	}
	expect("after the step", first, Ended)
	if err := a.Do(t.Context(), first, io.Discard); !remote.IsLost(err) {
		t.Errorf("the step has run twice: %v", err)
	}
	expect("after a second try", first, Ended)
	expect("after another step", second, Repeatable)
	a.RunID = "run-2"
	expect("after an earlier deploy's step", first, Repeatable)
	a.RunID = "run-1"
	if err := os.RemoveAll(filepath.Join(a.root, "run")); err != nil {
		t.Fatal(err)
	}
	expect("after a reboot", first, Unknown)
}

// A command that waits for its deployer holds up nobody else.
func TestTheNextActionStopsALostCommand(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	a, file := actor(t), filepath.Join(t.TempDir(), "pid")
	step := nodemap.Step{
		Name: "migrate", Run: nodemap.Command{Script: "echo $$ >" + file + "; echo begun; exec sleep 600"},
		Undo: nodemap.Command{Script: "! kill -0 $(cat " + file + ")"},
	}
	lose(t, a, step, false, time.Hour)
	if err := a.Undo(t.Context(), step, io.Discard); err != nil {
		t.Error(err)
	}
}

func TestAnInterruptStopsTheCommand(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	a := actor(t)
	a.Host = remote.New(remotetest.Here{}, remote.Settings{Patience: time.Hour})
	t.Cleanup(a.Host.Close)
	step := nodemap.Step{Name: "migrate", Run: nodemap.Command{Script: "echo begun; exec sleep 60"}}
	lose(t, a, step, false, time.Hour)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.Outcome(ctx, step, time.Now()); err == nil {
		t.Fatal("the question was not interrupted")
	}
	got, err := a.Outcome(t.Context(), step, time.Now())
	for err == nil && got.State == Running {
		got, err = a.Outcome(t.Context(), step, time.Now())
	}
	if err != nil || got.State != Unknown {
		t.Errorf("got %+v, %v", got, err)
	}
}
