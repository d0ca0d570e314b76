package flake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// scripted answers one call after the other, and fails on one too many.
type scripted struct {
	t     *testing.T
	steps []step
	calls []child.Command
}

// step is an answer: standard output or, for systems, what Nix traces.
type step struct {
	stdout  string
	systems []string
	err     error
}

func (s *scripted) Run(ctx context.Context, c child.Command) (child.Result, error) {
	s.calls = append(s.calls, c)
	if len(s.calls) > len(s.steps) {
		s.t.Fatalf("one call too many: %s %q", c.Name, c.Args)
	}
	next := s.steps[len(s.calls)-1]
	announce(c, next.systems)
	return child.Result{Stdout: []byte(next.stdout)}, next.err
}

// asked returns the mark and the quoted names of a command that asks for systems.
func asked(c child.Command) (mark string, names []string) {
	_, rest, _ := strings.Cut(strings.Join(c.Args, " "), `.announce "`)
	mark, rest, _ = strings.Cut(rest, `" [`)
	list, _, _ := strings.Cut(rest, "]")
	return mark, strings.Fields(list)
}

// announce prints answers about systems as Nix does.
func announce(c child.Command, answers []string) {
	mark, _ := asked(c)
	for i, answer := range answers {
		fmt.Fprintf(c.Stderr, "trace: %s %d %s\n", mark, i, answer)
	}
}

const head = `"version":1,"ordered":true,"problems":[],"defaults":{}`

// answerFor is what Nix writes about the system of a name.
func answerFor(name string) string {
	return `{"toplevel":"/nix/store/00000000000000000000000000000000-` + name + `","drvPath":null,"system":null}`
}

func said(stderr string) error {
	return &child.Error{Subject: "nix eval", ExitCode: 1, Stderr: stderr}
}

func TestEvaluateCommandLines(t *testing.T) {
	run := &scripted{t: t, steps: []step{{stdout: `{` + head + `,"nodes":[{"name":"web"}]}`}, {systems: []string{answerFor("web")}}}}
	_, err := Evaluator{Runner: run}.Evaluate(context.Background(), Request{
		Ref: ".#fleet", Impure: true, ShowTrace: true,
		Options: [][2]string{{"cores", "1"}}, Args: []string{"--override-input", "a", "b"},
	})
	if err != nil {
		t.Fatal(err)
	}
	mark, _ := asked(run.calls[1])
	for i, own := range [][]string{
		{"--json", "--apply", Request{Ref: ".#fleet"}.mapExpression()},
		{"--json", "--apply", Request{Ref: ".#fleet"}.systemsExpression(mark, []string{"web"})},
	} {
		want := slices.Concat([]string{
			"eval", "--no-eval-cache", "--extra-experimental-features", "nix-command flakes",
			"--impure", "--show-trace", "--option", "cores", "1",
		}, own, []string{".#fleet", "--override-input", "a", "b"})
		if diff := cmp.Diff(want, run.calls[i].Args); diff != "" {
			t.Errorf("-want +got\n%s", diff)
		}
	}
}

// What Nix answered before an error still counts; the other systems are evaluated one by one at first.
func TestAnswersBeforeAnError(t *testing.T) {
	run := &scripted{t: t, steps: []step{
		{stdout: `{` + head + `,"nodes":[{"name":"a"},{"name":"b"},{"name":"c"},{"name":"d"},{"name":"e"}]}`},
		{systems: []string{answerFor("a"), `{"toplevel":`}, err: said("error: aborted")},
		{err: said("error: b aborted")},
		{systems: []string{answerFor("c")}},
		{systems: []string{answerFor("d"), "null"}},
		{err: said("error: e throws")},
	}}
	m, err := Evaluator{Runner: run, Processes: 1}.Evaluate(context.Background(), Request{Ref: ".#fleet"})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := brief(m), "a:path b:failed c:path d:path e:failed"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got := m.Nodes[1].EvalError + ", " + m.Nodes[4].EvalError; got != "error: b aborted, error: e throws" {
		t.Error(got)
	}
}

// small is a machine with memory for a number of systems at once. The kernel kills a process that needs more.
type small struct {
	fits  int
	huge  string
	mu    sync.Mutex
	using int
	// first holds the first processes until all of them run.
	first  sync.WaitGroup
	begins int
}

func (s *small) Run(ctx context.Context, c child.Command) (child.Result, error) {
	mark, names := asked(c)
	if mark == "" {
		return child.Result{Stdout: []byte(`{` + head + `,"nodes":[{"name":"a"},{"name":"b"},{"name":"c"},{"name":"d"}]}`)}, nil
	}
	s.mu.Lock()
	s.using += len(names)
	fits := s.using <= s.fits && !slices.Contains(names, s.huge)
	s.begins++
	begins := s.begins
	s.mu.Unlock()
	if begins <= 4 {
		s.first.Done()
		s.first.Wait()
	}
	defer func() {
		s.mu.Lock()
		s.using -= len(names)
		s.mu.Unlock()
	}()
	if !fits {
		return child.Local{}.Run(ctx, child.Command{Name: "/bin/sh", Args: []string{"-c", "kill -9 $$"}, Subject: c.Subject})
	}
	var answers []string
	for _, name := range names {
		answers = append(answers, answerFor(strings.Trim(name, `"`)))
	}
	announce(c, answers)
	return child.Result{}, nil
}

// Systems whose process the kernel kills are evaluated again with fewer beside them.
func TestEvaluateWithLittleMemory(t *testing.T) {
	for _, test := range []struct {
		name, huge, want string
	}{
		{"each fits alone", "", "a:path b:path c:path d:path"},
		{"one doesn't", `"c"`, "a:path b:path c:failed d:path"},
	} {
		t.Run(test.name, func(t *testing.T) {
			machine := &small{fits: 1, huge: test.huge}
			machine.first.Add(4)
			m, err := Evaluator{Runner: machine, Processes: 4}.Evaluate(t.Context(), Request{Ref: ".#fleet"})
			if err != nil || brief(m) != test.want {
				t.Fatalf("got %s, %v; want %s", brief(m), err, test.want)
			}
			if w := m.Evaluation.Warnings; len(w) != 1 || !strings.Contains(w[0], "ran out of memory") {
				t.Errorf("warned %q", w)
			}
			const reason = "this machine has too little free memory to evaluate the system, even alone: nix eval: signal: killed"
			if got := m.Nodes[2].EvalError; test.huge != "" && got != reason {
				t.Errorf("got  %s\nwant %s", got, reason)
			}
		})
	}
}

func TestEvaluateErrors(t *testing.T) {
	for _, test := range []struct {
		name  string
		ref   string
		steps []step
		want  string
	}{
		{"no reference", "", nil, "not a flake reference"},
		{"a flag as reference", "--impure", nil, "not a flake reference"},
		{"no JSON", ".#fleet", []step{{stdout: "warning: x"}}, "evaluating .#fleet: the answer of nix eval: line 1, column 1: not JSON"},
		{"cut off", ".#fleet", []step{{stdout: `{"version":1,`}}, "not JSON"},
		{"map error", ".#fleet", []step{{err: said("error: b")}}, "evaluating .#fleet: nix eval: error: b"},
		{
			"wrong shapes and problems together", ".#fleet",
			[]step{{stdout: `{"version":1,"ordered":true,"defaults":{"ssh":1},"nodes":[{"name":"web","ssh":{"x":null}}],
				"problems":[{"path":"nodes.db","text":"got a list"}]}`}},
			"the node map .#fleet can't be used:\n" +
				"  defaults.ssh: got the number 1, but expected a set of fields\n" +
				"  nodes.web.ssh.x: unknown field \"x\" (known: host, hostKey, key, options, port, user)\n" +
				"  nodes.db: got a list\n" +
				"  \"wbe\" selects no node; did you mean \"web\"?",
		},
		{
			"no answer about a system", ".#fleet",
			[]step{{stdout: `{` + head + `,"nodes":[{"name":"wbe"}]}`}, {}},
			"evaluating .#fleet: nix eval gave no answer about the system of wbe",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := &scripted{t: t, steps: test.steps}
			_, err := Evaluator{Runner: run}.Evaluate(context.Background(), Request{Ref: test.ref, Include: []nodemap.Selector{{Text: "wbe", Terms: []nodemap.Term{{Text: "wbe", Kind: nodemap.ExactName, Value: "wbe"}}}}})
			var bad *MapError
			if !errors.As(err, &bad) {
				t.Fatalf("got %v, want a MapError", err)
			}
			if !strings.Contains(err.Error(), test.want) {
				t.Errorf("got\n%v\nwant\n%s", err, test.want)
			}
			if len(run.calls) != len(test.steps) {
				t.Errorf("%d calls, want %d", len(run.calls), len(test.steps))
			}
		})
	}
}

// waiting never answers by itself.
type waiting struct{}

func (waiting) Run(ctx context.Context, c child.Command) (child.Result, error) {
	<-ctx.Done()
	return child.Result{}, &child.Error{Subject: c.Subject, ExitCode: -1, Cause: context.Cause(ctx)}
}

func TestLimitsNameTheStep(t *testing.T) {
	_, err := Evaluator{Runner: waiting{}, Limit: time.Nanosecond}.Evaluate(context.Background(), Request{Ref: ".#fleet"})
	if want := "evaluating .#fleet: nix eval: evaluation took longer than 1ns"; err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	_, err = Builder{Runner: waiting{}, Limit: time.Nanosecond}.Build(context.Background(), []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse("/nix/store/00000000000000000000000000000000-a")}})
	if want := "nix-store --realise: building took longer than 1ns"; err == nil || err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

func TestACancelledRunIsNoNodesFault(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := (Evaluator{Runner: waiting{}}).Evaluate(ctx, Request{Ref: ".#fleet"}); !errors.Is(err, context.Canceled) {
		t.Errorf("Evaluate: got %v", err)
	}
	if _, err := (Builder{Runner: waiting{}}).Build(ctx, []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse("/nix/store/00000000000000000000000000000000-a")}}); !errors.Is(err, context.Canceled) {
		t.Errorf("Build: got %v", err)
	}
}

func TestWithoutOwnFrames(t *testing.T) {
	const nix226 = `error:
       … while evaluating attribute 'nodes'
         at «string»:407:3:
          406|       fields [ ] value.defaults;
          407|   nodes = map (entry: entry.node) finished;
             |   ^

       … while evaluating list element at index 2
         at «string»:407:3:
          406|       fields [ ] value.defaults;

       … while calling the 'throw' builtin
         at /etc/flake/flake.nix:3:5:
            2|
            3|   throw "cee"

       error: cee`
	const want = `error:

       … while calling the 'throw' builtin
         at /etc/flake/flake.nix:3:5:
            2|
            3|   throw "cee"

       error: cee`
	if diff := cmp.Diff(want, withoutOwnFrames(nix226)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	const dirty = "warning: Git tree '/etc/flake' is dirty\n"
	if diff := cmp.Diff(dirty+want, withoutOwnFrames(dirty+nix226)); diff != "" {
		t.Errorf("after a warning: -want +got\n%s", diff)
	}
	const alone = "error:\n       … while evaluating attribute 'nodes'\n         at «string»:407:3:\n          406|   x\n\n" +
		"       (stack trace truncated; use '--show-trace' to show the full, detailed trace)\n\n       error: no such\n       thing"
	if diff := cmp.Diff("error: no such\nthing", withoutOwnFrames(alone)); diff != "" {
		t.Errorf("with no frame of the operator's: -want +got\n%s", diff)
	}
	for _, text := range []string{"", "error: a", "error: a\n       b\n\n       at «string»"} {
		if got := withoutOwnFrames(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func FuzzParagraphs(f *testing.F) {
	f.Add("error: builder for '/nix/store/a.drv' failed;\n       > x\nbuilding\nerror: build of 'a' failed")
	f.Fuzz(func(t *testing.T, text string) {
		for _, p := range paragraphs(text) {
			if !strings.HasPrefix(p, "error:") || strings.HasPrefix(p, "error: build of '") {
				t.Errorf("%q has the paragraph %q", text, p)
			}
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(`{` + head + `,"nodes":[{"name":"web"}]}`))
	f.Add([]byte(`{` + head + `,"nodes":[{"name":"web"},{"name":5}]}`))
	f.Fuzz(func(t *testing.T, answer []byte) {
		doc, err := decode("f", answer)
		if err == nil {
			for _, n := range doc.Nodes {
				if n.Name == "" && len(doc.invalid) == 0 {
					t.Errorf("%q has a node without a name", answer)
				}
			}
		} else if err.Error() == "" {
			t.Errorf("%q: an error without words", answer)
		}
	})
}
