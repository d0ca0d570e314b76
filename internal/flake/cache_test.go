package flake

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// counting runs the real Nix and counts its evaluations.
type counting struct {
	child.Runner
	mu          sync.Mutex
	evaluations int
	// before is called with the arguments of each evaluation before it begins.
	before func(args []string)
}

func (c *counting) Run(ctx context.Context, command child.Command) (child.Result, error) {
	if command.Name == "nix" && slices.Contains(command.Args, "--apply") {
		c.mu.Lock()
		c.evaluations++
		if c.before != nil {
			c.before(command.Args)
		}
		c.mu.Unlock()
	}
	return c.Runner.Run(ctx, command)
}

// variable is the value of a variable in an environment.
func variable(env []string, name string) string {
	for i := len(env) - 1; i >= 0; i-- {
		if value, ok := strings.CutPrefix(env[i], name+"="); ok {
			return value
		}
	}
	return ""
}

// keeping is a flake whose evaluations are kept.
type keeping struct {
	t     *testing.T
	store nixtest.Store
	run   *counting
	keep  *evaluation.Cache
	// dir is the folder of the flake, ref its reference.
	dir, ref string
}

func newKeeping(t *testing.T, outputs string) *keeping {
	t.Helper()
	store := nixtest.New(t)
	path, err := store.Runner.Find("nix")
	if err != nil {
		t.Fatal(err)
	}
	ref := store.Flake(t, outputs)
	return &keeping{
		t: t, store: store, run: &counting{Runner: store.Runner}, dir: strings.TrimPrefix(ref, "path:"), ref: ref + "#nodes",
		keep: &evaluation.Cache{Base: t.TempDir(), Nix: path, Env: store.Runner.Env},
	}
}

// evaluate evaluates and says whether an evaluation was run.
func (k *keeping) evaluate(change func(*Request)) (m nodemap.Map, evaluated bool) {
	k.t.Helper()
	r := Request{Ref: k.ref}
	if change != nil {
		change(&r)
	}
	before := k.run.evaluations
	m, err := Evaluator{Runner: k.run, Cache: k.keep, Processes: 2}.Evaluate(context.Background(), r)
	if err != nil {
		k.t.Fatal(err)
	}
	evaluated = k.run.evaluations > before
	if evaluated == m.Evaluation.Cached {
		k.t.Errorf("evaluated %v, and the map says %+v", evaluated, m.Evaluation)
	}
	return m, evaluated
}

// expect evaluates, and checks whether an evaluation was run and what the first node's system is called.
func (k *keeping) expect(what string, evaluated bool, name string, change func(*Request)) nodemap.Map {
	k.t.Helper()
	m, got := k.evaluate(change)
	if got != evaluated {
		k.t.Errorf("%s: evaluated %v, want %v: %+v", what, got, evaluated, m.Evaluation)
	}
	if !strings.HasSuffix(m.Nodes[0].Toplevel.String(), "-"+name) {
		k.t.Errorf("%s: the system is %s, want %s", what, m.Nodes[0].Toplevel, name)
	}
	if len(m.Evaluation.Warnings) > 0 {
		k.t.Errorf("%s: warned %q", what, m.Evaluation.Warnings)
	}
	return m
}

func (k *keeping) write(name, text string) {
	k.t.Helper()
	path := filepath.Join(k.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		k.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		k.t.Fatal(err)
	}
}

func (k *keeping) git(args ...string) {
	k.t.Helper()
	cmd := exec.Command("git", append([]string{"-C", k.dir, "-c", "user.name=a", "-c", "user.email=a@b"}, args...)...)
	cmd.Env = k.store.Runner.Env
	if out, err := cmd.CombinedOutput(); err != nil {
		k.t.Fatalf("git %q: %v\n%s", args, err, out)
	}
}

const named = `{ nodes = [ { name = "web"; toplevel = system (builtins.readFile ./name) {}; } { name = "db"; toplevel = system "db" {}; } ]; }`

// Everything that an evaluation depends on makes it another one.
func TestKeptEvaluation(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	k.expect("the first run", true, "one", nil)
	m := k.expect("the same again", false, "one", nil)
	if m.Evaluation.Uncached != "" || len(m.Nodes) != 2 || m.Nodes[1].DrvPath.IsZero() {
		t.Errorf("got %+v", m)
	}
	k.write("name", "two")
	k.expect("a changed file", true, "two", nil)
	k.expect("the same again", false, "two", nil)
	k.write("added", "")
	k.expect("an added file", true, "two", nil)

	env, nix := k.keep.Env, k.keep.Nix
	inEnvironment := func(entries ...string) func() {
		return func() {
			changed := slices.Concat(env, entries)
			k.keep.Env, k.run.Runner = changed, child.Local{Env: changed, Dir: k.store.Runner.Dir}
		}
	}
	for _, test := range []struct {
		what    string
		request func(*Request)
		outside func()
	}{
		{what: "a setting", request: func(r *Request) { r.Options = [][2]string{{"cores", "7"}} }},
		{what: "another value of it", request: func(r *Request) { r.Options = [][2]string{{"cores", "8"}} }},
		{what: "a setting among Nix's arguments", request: func(r *Request) { r.Args = []string{"--option", "cores", "9"} }},
		{what: "an argument of Nix", request: func(r *Request) { r.Args = []string{"--no-write-lock-file"} }},
		{what: "traces", request: func(r *Request) { r.ShowTrace = true }},
		{what: "NIX_CONFIG", outside: inEnvironment("NIX_CONFIG=" + variable(env, "NIX_CONFIG") + "\ncores = 11")},
		{what: "a variable of Nix", outside: inEnvironment("NIX_SHOW_STATS=0")},
		{what: "nix.conf", outside: func() {
			if err := os.MkdirAll(variable(env, "NIX_CONF_DIR"), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(variable(env, "NIX_CONF_DIR"), "nix.conf"), []byte("cores = 12\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}},
		{what: "answers about flakes' own settings", outside: func() {
			path := filepath.Join(variable(env, "XDG_DATA_HOME"), "nix", "trusted-settings.json")
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte("{}"), 0o644); err != nil {
				t.Fatal(err)
			}
		}},
		{what: "another program of the same version", outside: func() {
			k.keep.Nix = filepath.Join(t.TempDir(), "nix")
			if err := os.WriteFile(k.keep.Nix, []byte("#!/bin/sh\nexec "+nix+" \"$@\"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}},
		{what: "another version", outside: func() { k.run.Runner = versioned{k.run.Runner} }},
	} {
		if test.outside != nil {
			test.outside()
		}
		for _, evaluated := range []bool{true, false} {
			m, got := k.evaluate(test.request)
			if got != evaluated || m.Evaluation.Uncached != "" || len(m.Evaluation.Warnings) > 0 {
				t.Errorf("%s: evaluated %v, want %v: %+v", test.what, got, evaluated, m.Evaluation)
			}
		}
	}
}

// Each system is kept by itself, whatever was selected with it.
func TestKeptSystems(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = builtins.genList (i: { name = "n${toString i}"; tags = [ "t${toString (i / 3)}" ]; toplevel = builtins.trace "system ${toString i}" (system "s${toString i}" {}); }) 7; }`)
	for _, test := range []struct {
		on, exclude string
		evaluated   string // the systems that Nix evaluates
	}{
		{on: "n1", evaluated: "1"},
		{on: "n1"},
		{on: "n0,n1", evaluated: "0"},
		{on: "@t0", evaluated: "2"},
		{exclude: "n5", evaluated: "3 4 6"},
		{on: "n*&@t1", evaluated: "5"},
		{},
	} {
		systems := map[string]bool{}
		k.run.before = func(args []string) {
			for i := range 7 {
				if strings.Contains(args[slices.Index(args, "--apply")+1], fmt.Sprintf("%q", fmt.Sprintf("n%d", i))) {
					systems[fmt.Sprint(i)] = true
				}
			}
		}
		var said lines
		m, _ := k.evaluate(func(r *Request) {
			selecting(t, test.on, test.exclude)(r)
			r.Stderr = func() io.Writer { return &said }
		})
		if got := strings.Join(slices.Sorted(maps.Keys(systems)), " "); got != test.evaluated {
			t.Errorf("--on %q --exclude %q: evaluated %q, want %q", test.on, test.exclude, got, test.evaluated)
		}
		for i, n := range m.Nodes {
			if n.Selected != strings.HasSuffix(n.Toplevel.String(), fmt.Sprintf("-s%d", i)) {
				t.Errorf("--on %q --exclude %q: %+v", test.on, test.exclude, n)
			}
			if n.Selected && !strings.Contains(said.String(), fmt.Sprintf("trace: system %d\n", i)) {
				t.Errorf("--on %q --exclude %q: what %s says is lost: %q", test.on, test.exclude, n.Name, said.String())
			}
		}
	}
}

// lines collects what several runs of Nix write.
type lines struct {
	mu   sync.Mutex
	text strings.Builder // not embedded, because io.WriteString would then write without the lock
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// versioned is a Nix of another version.
type versioned struct{ child.Runner }

func (v versioned) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.Equal(c.Args, []string{"--version"}) {
		return child.Result{Stdout: []byte("nix (Nix) 2.99\n")}, nil
	}
	return v.Runner.Run(ctx, c)
}

func TestNotKept(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	for _, test := range []struct {
		what, why string
		change    func(*Request)
	}{
		{"impure", "--impure", func(r *Request) { r.Impure = true }},
		{"impure behind --", "the argument --impure for Nix", func(r *Request) { r.Args = []string{"--impure"} }},
		{"impure as a setting", "pure-eval", func(r *Request) { r.Options = [][2]string{{"pure-eval", "false"}} }},
		{"impure as a setting behind --", "pure-eval", func(r *Request) { r.Args = []string{"--option", "pure-eval", "false"} }},
		{"another argument", "the argument --refresh for Nix", func(r *Request) { r.Args = []string{"--refresh"} }},
	} {
		for range 2 {
			m, evaluated := k.evaluate(test.change)
			if !evaluated || !strings.Contains(m.Evaluation.Uncached, test.why) || len(m.Evaluation.Warnings) > 0 {
				t.Errorf("%s: evaluated %v, %+v", test.what, evaluated, m.Evaluation)
			}
		}
	}
	// Nix's answer to what its settings are doesn't know those of the flake.
	k.write("flake.nix", `{ nixConfig.pure-eval = false; outputs = _: { nodes = [ { name = "web"; toplevel = derivation {
	  name = "web"; system = "`+nixtest.Platform()+`"; builder = builtins.getEnv "FROM_OUTSIDE" + "/bin/sh"; }; } ]; }; }`)
	for _, value := range []string{"one", "two"} {
		k.run.Runner = child.Local{Env: append(k.store.Runner.Env, "FROM_OUTSIDE="+value), Dir: k.store.Runner.Dir}
		m, evaluated := k.evaluate(func(r *Request) { r.Options = [][2]string{{"accept-flake-config", "true"}} })
		if !evaluated || !strings.Contains(m.Evaluation.Uncached, "flake.nix mentions the setting pure-eval") {
			t.Errorf("impure by its own settings: evaluated %v, %+v", evaluated, m.Evaluation)
		}
	}
	base := k.keep.Base
	k.keep.Base = ""
	if m, evaluated := k.evaluate(nil); !evaluated || !strings.Contains(m.Evaluation.Uncached, "XDG_CACHE_HOME") {
		t.Errorf("without a directory: %+v", m.Evaluation)
	}
	k.keep.Base = base
	if entries, err := filepath.Glob(filepath.Join(base, "deploy-ssh", "evaluations", "*")); err != nil || len(entries) > 0 {
		t.Errorf("kept all the same: %q, %v", entries, err)
	}
}

// The derivations that an answer names may have been collected since.
func TestKeptEvaluationWithoutItsDerivations(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	m := k.expect("the first run", true, "one", nil)
	if _, err := k.store.Runner.Run(context.Background(), child.Command{Name: "nix-store", Args: []string{"--delete", m.Nodes[1].DrvPath.String()}}); err != nil {
		t.Fatal(err)
	}
	k.expect("after a collection", true, "one", nil)
	if _, err := os.Stat(m.Nodes[1].DrvPath.String()); err != nil {
		t.Error(err)
	}
	k.expect("the same again", false, "one", nil)
}

// A node that doesn't evaluate is evaluated each time, and the others are not.
func TestFailuresAreNotKept(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = { a.toplevel = throw "no a"; b.toplevel = system "b" {}; c.toplevel = throw "no c"; }; }`)
	for i, want := range []int{5, 2, 2} {
		before := k.run.evaluations
		m, _ := k.evaluate(nil)
		if got := k.run.evaluations - before; got != want {
			t.Errorf("run %d: %d evaluations, want %d", i, got, want)
		}
		if got := brief(m); got != "a:failed b c:failed by name" || !strings.Contains(m.Nodes[0].EvalError, "no a") || !strings.Contains(m.Nodes[2].EvalError, "no c") {
			t.Errorf("run %d: %s: %q", i, got, m.Nodes[0].EvalError)
		}
	}
	k = newKeeping(t, `{ nodes = { a.toplevel = abort "no a"; b.toplevel = system "b" {}; }; }`)
	for i, want := range []int{4, 1} {
		before := k.run.evaluations
		m, _ := k.evaluate(nil)
		if got := k.run.evaluations - before; got != want || brief(m) != "a:failed b by name" {
			t.Errorf("abort, run %d: %d evaluations, want %d: %s", i, got, want, brief(m))
		}
	}
	k = newKeeping(t, `{ nodes.web.hots = "x"; }`)
	for range 2 {
		if _, err := (Evaluator{Runner: k.run, Cache: k.keep}).Evaluate(context.Background(), Request{Ref: k.ref}); err == nil {
			t.Error("a map with a fault was taken")
		}
	}
	if k.run.evaluations < 2 {
		t.Error("a map with a fault was kept")
	}
}

// A cache that others can write to, or that is damaged, is not used, and that is said.
func TestCacheThatCantBeTrusted(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	k.expect("the first run", true, "one", nil)
	dir := filepath.Join(k.keep.Base, "deploy-ssh", "evaluations")
	entries, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil || len(entries) != 4 {
		t.Fatalf("the map, the other outputs, its systems and the guess for a head start are %q, %v", entries, err)
	}
	for _, entry := range entries {
		if err := os.WriteFile(entry, []byte("another answer"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	m, evaluated := k.evaluate(nil)
	reported := slices.DeleteFunc(entries, func(entry string) bool {
		return !slices.Contains(m.Evaluation.Warnings, "a saved evaluation is not used: "+entry+" is damaged")
	})
	if !evaluated || len(m.Evaluation.Warnings) != 2 || len(reported) != 2 {
		t.Errorf("damaged: evaluated %v, %+v, want a warning about the map and one about its systems", evaluated, m.Evaluation)
	}
	k.expect("mended", false, "one", nil)
	if err := os.Chmod(dir, 0o770); err != nil {
		t.Fatal(err)
	}
	m, evaluated = k.evaluate(nil)
	if want := "the evaluation cache is not used: " + dir + " has the mode 0770, which lets others in"; !evaluated || len(m.Evaluation.Warnings) != 1 || m.Evaluation.Warnings[0] != want {
		t.Errorf("writable: evaluated %v, %+v, want %s", evaluated, m.Evaluation, want)
	}
}

// What an evaluation says is said again; what Nix did meanwhile is not.
func TestKeptWarnings(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = [ { name = "web"; toplevel = builtins.trace "a warning\nof two lines" (system "web" {}); } ]; }`)
	for _, evaluated := range []bool{true, false} {
		var said lines
		k.expect("warned", evaluated, "web", func(r *Request) { r.Stderr = func() io.Writer { return &said } })
		if !strings.Contains(said.String(), "trace: a warning\nof two lines\n") {
			t.Errorf("evaluated %v: said %q", evaluated, said.String())
		}
	}
}
