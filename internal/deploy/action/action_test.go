package action

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const system = "/nix/store/00000000000000000000000000000000-nixos-system-web1"

// actor acts on this machine, as the host and as the deployer.
func actor(t testing.TB) *Actor {
	t.Helper()
	tooltest.NeedEvenIfShort(t, "flock", "timeout", "getent", "setpriv")
	host := remote.New(remotetest.Here{}, remote.Settings{})
	t.Cleanup(host.Close)
	return &Actor{
		Node: nodemap.Node{Name: "web1", Host: "10.0.0.2", Toplevel: storepath.MustParse(system)},
		Host: host, Local: child.Local{Env: os.Environ(), Dir: t.TempDir()}, RunID: "run-1", OldSystem: "/nix/store/old", root: t.TempDir(),
	}
}

// gone is a host that nobody reaches.
type gone struct{ remotetest.Here }

func (gone) Alive() bool { return false }
func (gone) Session(_ context.Context, s remote.Session) (int, error) {
	_ = s.Stdin.Close()
	return remote.NoStatus, errors.New("no route to host")
}

// A load balancer takes a server back although the server is gone.
func TestUndoWithoutTheHost(t *testing.T) {
	a := actor(t)
	a.Host = remote.New(gone{}, remote.Settings{})
	t.Cleanup(a.Host.Close)
	step := nodemap.Step{Name: "drain", Place: places["on the deployer"], Undo: nodemap.Command{Script: "echo enabled"}}
	var output bytes.Buffer
	if err := a.Undo(t.Context(), step, &output); err != nil || output.String() != "enabled\n" {
		t.Errorf("%v, printed %q", err, output.String())
	}
	if err := a.Close(t.Context()); err == nil {
		t.Error("nobody hears that the host still has its note")
	}
}

// places are both ends where a command can run.
var places = map[string]nodemap.Place{"on the host": {}, "on the deployer": {On: "deployer"}}

func TestRun(t *testing.T) {
	all := ""
	for b := 1; b < 256; b++ {
		all += string([]byte{byte(b)})
	}
	for _, tt := range []struct {
		name string
		step nodemap.Step
		// output is what the command prints, and err what its error contains.
		output, err string
	}{
		{"words", nodemap.Step{Run: nodemap.Command{Words: []string{"printf", "%s|", "", "it's", "$HOME `id`", "a\nb", "*"}}}, "|it's|$HOME `id`|a\nb|*|", ""},
		{"script", nodemap.Step{Run: nodemap.Command{Script: "x='a  b'\necho \"$x\""}}, "a  b\n", ""},
		{"both streams in order", nodemap.Step{Run: nodemap.Command{Script: "echo 1; echo 2 >&2; echo 3"}}, "1\n2\n3\n", ""},
		{"variables", nodemap.Step{Run: nodemap.Command{Script: `echo "$DEPLOY_NODE $DEPLOY_HOST $DEPLOY_SYSTEM $DEPLOY_OLD_SYSTEM"`}}, "web1 10.0.0.2 " + system + " /nix/store/old\n", ""},
		{"first failure ends it", nodemap.Step{Run: nodemap.Command{Script: "echo no pool; false; echo on"}}, "no pool\n", "exit status 1: no pool"},
		{"in a pipe, too", nodemap.Step{Run: nodemap.Command{Script: "bash -c : || exit 9\n(set -o pipefail) 2>/dev/null || exit 7\nexit 7 | cat\necho on"}}, "", "exit status 7: it printed nothing"},
		{"missing program", nodemap.Step{Run: nodemap.Command{Words: []string{"no-such-program"}}}, "", "no-such-program"},
		{"signal", nodemap.Step{Run: nodemap.Command{Script: "echo x; kill -KILL $$"}}, "x\n", "signal: killed: x"},
		{"empty input", nodemap.Step{Run: nodemap.Command{Words: []string{"cat"}}}, "", ""},
		{"input", nodemap.Step{Run: nodemap.Command{Words: []string{"cat"}}, Stdin: nodemap.Plain(all + "\x00no end")}, all + "\x00no end", ""},
		{"long input", nodemap.Step{Run: nodemap.Command{Words: []string{"wc", "-c"}}, Stdin: nodemap.Plain(strings.Repeat("x", 1<<20))}, "1048576\n", ""},
		{"unread input", nodemap.Step{Run: nodemap.Command{Words: []string{"true"}}, Stdin: nodemap.Plain(strings.Repeat("x", 1<<20))}, "", ""},
		{"too long", nodemap.Step{Run: nodemap.Command{Script: "echo waiting; sleep 60"}, Timeout: nodemap.Duration(time.Second)}, "waiting\n", "it took longer than 1s and was stopped: waiting"},
		{"its own 124", nodemap.Step{Run: nodemap.Command{Script: "exit 124"}}, "", "exit status 124"},
	} {
		for where, place := range places {
			t.Run(tt.name+" "+where, func(t *testing.T) {
				t.Parallel()
				a, step := actor(t), tt.step
				step.Name, step.Place = "step", place
				var output bytes.Buffer
				err := a.Do(t.Context(), step, &output)
				if tt.name == "missing program" {
					output.Reset()
				}
				if diff := cmp.Diff(tt.output, output.String()); diff != "" {
					t.Errorf("output (-want +got):\n%s", diff)
				}
				if (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want %q", err, tt.err)
				}
				if noted := a.noted(t); noted != "run-1 after "+system+" step\n" {
					t.Errorf("the host noted %q", noted)
				}
			})
		}
	}
}

// What a failed command has left behind would act against its undo.
func TestFailedCommandLeavesNothing(t *testing.T) {
	t.Parallel()
	a, fifo := actor(t), shell.Quote(filepath.Join(t.TempDir(), "fifo"))
	// Opening a FIFO waits for its other end, so the process that stays behind can't end by itself before the undo.
	step := nodemap.Step{
		Name: "dump", Place: places["on the host"],
		Run:  nodemap.Command{Script: "mkfifo " + fifo + "; (exec >/dev/null 2>&1; echo still here >" + fifo + ") & exit 1"},
		Undo: nodemap.Command{Script: "timeout 1 cat " + fifo + " || :"},
	}
	var output bytes.Buffer
	if err := a.Do(t.Context(), step, &output); err == nil {
		t.Error("the command did not fail")
	}
	if err := a.Undo(t.Context(), step, &output); err != nil || output.Len() > 0 {
		t.Errorf("the undo met %q, %v", &output, err)
	}
}

// A load balancer that wants a token to drain a server wants one to enable it, too.
func TestUndoHasTheInput(t *testing.T) {
	for where, place := range places {
		a, output := actor(t), bytes.Buffer{}
		step := nodemap.Step{Name: "drain", Place: place, Stdin: nodemap.Plain("token"), Undo: nodemap.Command{Words: []string{"cat"}}}
		if err := a.Undo(t.Context(), step, &output); err != nil || output.String() != "token" {
			t.Errorf("%s: %v, %q", where, err, &output)
		}
	}
}

// noted is the host's note of open steps.
func (a *Actor) noted(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(a.root, "nix/var/deploy-ssh/steps"))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return string(text)
}

// A full disk loses no note, and a deploy forgets only what it knows of.
func TestNotes(t *testing.T) {
	const notes = "run-1 before /x drain\nrun-2 before /x dump\nrun-3 after /x warm\ntorn"
	for _, sh := range tooltest.Shells(t) {
		a := actor(t)
		folder := filepath.Join(a.root, "nix/var/deploy-ssh")
		if err := os.MkdirAll(folder, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(folder, "steps"), []byte(notes), 0o600); err != nil {
			t.Fatal(err)
		}
		forget := a.script("note.sh", nodemap.Step{Name: "drain"}, shell.Vars{"line": ""})
		if out, err := exec.Command(sh, "-c", "trap '' XFSZ; ulimit -f 0\n"+forget).CombinedOutput(); err == nil || a.noted(t) != notes {
			t.Errorf("%s: on a full disk %v, %s; the host noted %q", sh, err, out, a.noted(t))
		}
		if out, err := exec.Command(sh, "-c", forget).CombinedOutput(); err != nil || a.noted(t) != notes[strings.Index(notes, "run-2"):]+"\n" {
			t.Errorf("%s: %v, %s; the host noted %q", sh, err, out, a.noted(t))
		}
		for _, tt := range []struct{ runs, left string }{{"run-1 torn run-2", "run-3 after /x warm\n"}, {"run-3", ""}} {
			closing := a.script("close.sh", nodemap.Step{}, shell.Vars{"runs": tt.runs, "kept": ""})
			if out, err := exec.Command(sh, "-c", closing).CombinedOutput(); err != nil || a.noted(t) != tt.left {
				t.Errorf("%s: %v, %s; after %s the host noted %q", sh, err, out, tt.runs, a.noted(t))
			}
		}
	}
}

// Of two deploys that probed a host before either began, only the first takes its steps. Whoever has seen the notes of a
// killed deploy goes on, and nobody acts on a host that was switched meanwhile.
func TestTwoDeployers(t *testing.T) {
	a, b, file := actor(t), actor(t), filepath.Join(t.TempDir(), "log")
	b.root, b.RunID = a.root, "run-2"
	step := func(name string, place nodemap.Place) nodemap.Step {
		return nodemap.Step{Name: name, Run: nodemap.Command{Script: "echo " + name + " >>" + file}, Place: place}
	}
	if err := a.Do(t.Context(), step("drain", places["on the host"]), io.Discard); err != nil {
		t.Fatal(err)
	}
	for _, second := range []nodemap.Step{
		step("dump", places["on the host"]), step("drain", places["on the deployer"]), put(filepath.Join(t.TempDir(), "it"), "text"),
	} {
		if err := b.Do(t.Context(), second, io.Discard); !Disturbed(err) || !strings.Contains(err.Error(), `run-1 has begun the step "drain"`) {
			t.Errorf("the second deploy: %v", err)
		}
	}
	b.Earlier = []host.OpenStep{{Name: "drain", Part: "after", Run: "run-1", System: system}}
	if err := b.Do(t.Context(), step("drain", places["on the host"]), io.Discard); err != nil {
		t.Errorf("the next deploy after a killed one: %v", err)
	}
	if err := a.Do(t.Context(), step("dump", places["on the host"]), io.Discard); !Disturbed(err) {
		t.Errorf("the first deploy goes on, although another one has taken over: %v", err)
	}
	if err := os.MkdirAll(filepath.Join(a.root, "run"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/tmp", filepath.Join(a.root, "run/current-system")); err != nil {
		t.Fatal(err)
	}
	if err := b.Do(t.Context(), step("dump", places["on the host"]), io.Discard); !Disturbed(err) || !strings.Contains(err.Error(), "switched the host to /tmp") {
		t.Errorf("on a host that was switched: %v", err)
	}
	if text, err := os.ReadFile(file); string(text) != "drain\ndrain\n" {
		t.Errorf("done: %q, %v", text, err)
	}
}

// What is interrupted has ended before the next step acts.
func TestInterrupted(t *testing.T) {
	for where, place := range places {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			a, ctx, file := actor(t), t.Context(), filepath.Join(t.TempDir(), "log")
			ctx, cancel := context.WithCancel(ctx)
			var output begun = func() { cancel() }
			step := nodemap.Step{Name: "step", Place: place, Undo: nodemap.Command{Script: "echo undone >>" + file},
				Run: nodemap.Command{Script: "trap 'sleep 1; echo ended >>" + file + "; exit 1' TERM\necho begun\nsleep 60 & wait"}}
			if err := a.Do(ctx, step, output); err == nil {
				t.Error("it succeeded")
			}
			if err := a.Undo(t.Context(), step, &bytes.Buffer{}); err != nil {
				t.Error(err)
			}
			if text, err := os.ReadFile(file); string(text) != "ended\nundone\n" {
				t.Errorf("%q, %v", text, err)
			}
			if noted := a.noted(t); noted != "" {
				t.Errorf("the host noted %q", noted)
			}
		})
	}
}

// begun is called for output.
type begun func()

func (b begun) Write(p []byte) (int, error) { b(); return len(p), nil }

// When the connection is lost, the error says what is known and no more.
func TestLost(t *testing.T) {
	t.Parallel()
	text := "text"
	for _, tt := range []struct {
		step nodemap.Step
		err  string
	}{
		{nodemap.Step{Run: nodemap.Command{Words: []string{"drain"}}}, "drain: the cable is cut; what the command has done is unknown"},
		{nodemap.Step{Put: &nodemap.Put{Path: "/x", Text: nodemap.Plain(text)}}, "put /x (root:root, 0644): the cable is cut; the file is either unchanged or fully updated"},
		{nodemap.Step{Run: nodemap.Command{Words: []string{"drain"}}, Place: nodemap.Place{On: "deployer"}}, "recording the step: the cable is cut"},
	} {
		a := actor(t)
		a.Host = remote.New(&remotetest.Host{OnScript: func(context.Context, string, io.Writer) (int, error) {
			return 0, errors.New("the cable is cut")
		}}, remote.Settings{})
		err := a.Do(t.Context(), tt.step, io.Discard)
		if !remote.IsLost(err) || err.Error() != tt.err {
			t.Errorf("error %v, want %s", err, tt.err)
		}
		a.Host.Close()
	}
}
