package flake

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestKeptEvaluationOfGitTrees(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	k.git("init", "-q")
	k.git("add", ".")
	k.ref = k.dir + "#nodes"
	k.expect("never committed", true, "one", nil)
	k.expect("never committed, again", false, "one", nil)
	k.git("commit", "-qm", "one")
	k.expect("clean", true, "one", nil)
	k.expect("clean, again", false, "one", nil)
	k.write("name", "two")
	k.expect("dirty", true, "two", nil)
	k.expect("dirty, again", false, "two", nil)
	k.write("name", "three")
	k.expect("dirtier", true, "three", nil)
	k.write("name", "two")
	k.expect("as dirty as before", false, "two", nil)
	k.git("checkout", "-q", "name")
	k.expect("clean as before", false, "one", nil)
	k.write("untracked", "")
	k.expect("what Git does not know, Nix does not see", false, "one", nil)
	k.git("add", "untracked")
	k.expect("an added file", true, "one", nil)
	k.git("commit", "-qm", "same map, other revision")
	k.expect("another revision", true, "one", nil)
	// Git calls the tree clean, and newer Nix evaluates what is in it.
	k.git("update-index", "--skip-worktree", "name")
	k.write("name", "one!")
	k.evaluate(nil)
	k.write("name", "one?")
	if m, evaluated := k.evaluate(nil); !evaluated {
		t.Errorf("an edit that Git was told to overlook: %+v", m.Evaluation)
	}
	k.git("update-index", "--no-skip-worktree", "name")
	k.git("checkout", "-q", "name")
	// A linked worktree keeps its HEAD elsewhere.
	linked := filepath.Join(k.store.Runner.Dir, "linked")
	k.git("worktree", "add", "-q", linked)
	k.dir, k.ref = linked, linked+"#nodes"
	k.expect("a linked worktree", true, "one", nil)
	k.expect("a linked worktree, again", false, "one", nil)
}

// inputs is a flake with two inputs in folders beside it.
func inputs(t *testing.T) *keeping {
	k := newKeeping(t, `{ nodes = [ ]; }`)
	k.write("../input/name", "one")
	k.write("../input/flake.nix", `{ outputs = _: { name = builtins.readFile ./name; }; }`)
	k.write("../source/name", "x")
	k.write("flake.nix", `{
	  inputs.input.url = "path:`+filepath.Join(k.store.Runner.Dir, "input")+`";
	  inputs.source = { url = "path:`+filepath.Join(k.store.Runner.Dir, "source")+`"; flake = false; };
	  outputs = { self, input, source }: { nodes = [ { name = "web"; toplevel = derivation {
	    name = builtins.readFile "${source}/name" + input.name; system = "`+nixtest.Platform()+`"; builder = "/bin/sh"; }; } ]; };
	}`)
	return k
}

func TestKeptEvaluationOfInputs(t *testing.T) {
	t.Parallel()
	k := inputs(t)
	// The first run writes the lock file.
	k.expect("the first run", true, "xone", nil)
	k.expect("the same again", false, "xone", nil)
	overriding := func(name, to string) func(*Request) {
		return func(r *Request) { r.Args = []string{"--override-input", name, to} }
	}
	k.write("../other/name", "y")
	other := "path:" + filepath.Join(k.store.Runner.Dir, "other")
	k.expect("an overridden input", true, "yone", overriding("source", other))
	k.expect("an overridden input, again", false, "yone", overriding("source", other))
	k.expect("without it", false, "xone", nil)
	k.write("../other/name", "z")
	k.expect("an overridden input that has changed", true, "zone", overriding("source", other))
	// Another lock: the inputs as they are now.
	k.write("../input/name", "two")
	if err := os.Remove(filepath.Join(k.dir, "flake.lock")); err != nil {
		t.Fatal(err)
	}
	k.expect("another lock", true, "xtwo", nil)
	k.expect("another lock, again", false, "xtwo", nil)
}

// Newer Nix reads an input that is not locked in its tree, also where Git calls it clean, and
// names its revision.
func TestKeptEvaluationOfACommittedInput(t *testing.T) {
	t.Parallel()
	k := inputs(t)
	dir, input := k.dir, filepath.Join(k.store.Runner.Dir, "input")
	overridden := func(r *Request) { r.Args = []string{"--override-input", "input", "git+file://" + input} }
	k.dir = input
	k.git("init", "-q")
	k.git("add", ".")
	k.git("commit", "-qm", "one")
	k.dir = dir
	k.expect("a committed input", true, "xone", overridden)
	k.expect("a committed input, again", false, "xone", overridden)
	k.dir = input
	k.git("update-index", "--skip-worktree", "name")
	k.write("name", "two")
	k.dir = dir
	if m, evaluated := k.evaluate(overridden); !evaluated {
		t.Errorf("an edit that Git was told to overlook: %+v", m.Evaluation)
	}
}

// Several runs of Nix must not read different flakes. An edit that Nix saw in place of what the key
// names, and that was undone since, must not be kept under it.
func TestAnEditDuringTheEvaluation(t *testing.T) {
	t.Parallel()
	for _, git := range []bool{false, true} {
		k := newKeeping(t, named)
		k.write("name", "one")
		if git {
			k.git("init", "-q")
			k.git("add", ".")
			k.ref = k.dir + "#nodes"
		}
		name := filepath.Join(k.dir, "name")
		info, err := os.Stat(name)
		if err != nil {
			t.Fatal(err)
		}
		undone := func() {
			k.write("name", "one")
			if err := os.Chtimes(name, info.ModTime(), info.ModTime()); err != nil {
				t.Fatal(err)
			}
		}
		k.run.before = func([]string) { k.write("name", "two") }
		_, err = Evaluator{Runner: k.run, Cache: k.keep}.Evaluate(t.Context(), Request{Ref: k.ref})
		if want := "evaluating " + k.ref + ": the flake changed while it was evaluated, so its systems could come from different versions; run the command again"; err == nil || err.Error() != want {
			t.Errorf("an edit meanwhile: got %v, want %s", err, want)
		}
		undone()
		k.run.before = nil
		k.expect("the edit was undone", true, "one", nil)
		// Undone before the evaluation ends.
		k.write("more", "")
		if git {
			k.git("add", "more")
		}
		k.run.Runner = undoing{k.run.Runner, func() { k.write("name", "two") }, undone}
		if _, err := (Evaluator{Runner: k.run, Cache: k.keep}).Evaluate(t.Context(), Request{Ref: k.ref}); !errors.Is(err, evaluation.ErrChanged) {
			t.Errorf("an edit that is undone: got %v, want %v", err, evaluation.ErrChanged)
		}
		k.run.Runner = k.store.Runner
		k.expect("after it", true, "one", nil)
	}
}

// A saved map and fresh systems belong together, too.
func TestAnEditBeforeTheSystems(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	k.expect("one of the systems", true, "one", selecting(t, "web", ""))
	s, err := Evaluator{Runner: k.run, Cache: k.keep}.Open(t.Context(), Request{Ref: k.ref})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	k.write("name", "two")
	if err := s.Systems(t.Context(), nil); !errors.Is(err, evaluation.ErrChanged) {
		t.Errorf("got %v and %s, want %v", err, brief(s.Map), evaluation.ErrChanged)
	}
}

// undoing changes a flake for as long as it is evaluated.
type undoing struct {
	child.Runner
	do, undo func()
}

func (u undoing) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if c.Name == "nix" && c.Args[0] == "eval" {
		u.do()
		defer u.undo()
	}
	return u.Runner.Run(ctx, c)
}

// The first run in a new repository writes the lock file. That does not count as an edit.
func TestFirstRunWritesTheLockFile(t *testing.T) {
	t.Parallel()
	k := inputs(t)
	k.git("init", "-q")
	k.git("add", ".")
	k.git("commit", "-qm", "one")
	k.ref = k.dir + "#nodes"
	k.expect("the first run", true, "xone", nil)
	if _, err := os.Stat(filepath.Join(k.dir, "flake.lock")); err != nil {
		t.Error(err)
	}
	k.evaluate(nil) // whether Nix takes this for the same flake depends on its version
}
