package flake

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestBuild(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `let
	    bad = system "bad" { args = [ "-c" "echo the first reason; exit 3" ]; };
	    worse = system "worse" { args = [ "-c" "echo the second reason; exit 4" ]; };
	  in { nodes = {
	    good.toplevel = system "good" { dep = system "dep" {}; };
	    above.toplevel = system "above" { inherit bad; };
	    worse.toplevel = worse;
	    gone.toplevel = "${builtins.storeDir}/zg1m98az4qa8h81bjz425pvrbnhw7613-gone";
	    thrown.toplevel = throw "no";
	    steps = {
	      toplevel = system "good" { dep = system "dep" {}; };
	      before = [
	        { name = "tool"; programs = [ (system "tool" { outputs = [ "out" "bin" ]; args = [ "-c" "echo > $out; echo > $bin" ]; }) ]; run = "tool"; }
	        { name = "bad"; run = "${bad}"; }
	      ];
	    };
	  }; }`, "nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	roots := t.TempDir()
	failed, err := Builder{Runner: store.Runner, Roots: roots}.Build(context.Background(), m.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ node, want, not string }{
		{"above", "the first reason", "the second reason"},
		{"steps", "the first reason", "the second reason"},
		{"worse", "the second reason", "the first reason"},
		{"gone", "-gone", "reason"},
	} {
		err := failed[test.node]
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), test.not) {
			t.Errorf("%s: got %v", test.node, err)
		}
		delete(failed, test.node)
	}
	if len(failed) > 0 {
		t.Errorf("failed too: %v", failed)
	}
	var good nodemap.Node
	for _, n := range m.Nodes {
		for _, need := range n.Needs {
			if built := rooted(t, roots, need.Path.String()); built == (need.Path.Name() == "bad") {
				t.Errorf("%s is built and protected: %v", need.Path, built)
			}
		}
		if n.Name == "good" {
			good = n
		}
	}
	if _, err := os.Stat(good.Toplevel.String()); err != nil {
		t.Errorf("good was not built: %v", err)
	}
	if !rooted(t, roots, good.Toplevel.String()) {
		t.Errorf("nothing in %s keeps %s", roots, good.Toplevel.String())
	}
	// All is there now: the same again needs no builder.
	again := t.TempDir()
	var quiet strings.Builder
	failed, err = Builder{Runner: store.Runner, Roots: again, Stderr: &quiet}.Build(context.Background(), []nodemap.Node{good})
	if err != nil || len(failed) > 0 {
		t.Errorf("again: %v, %v", failed, err)
	}
	if strings.Contains(quiet.String(), "building") || !rooted(t, again, good.Toplevel.String()) {
		t.Errorf("again: Nix said %q", quiet.String())
	}
}

// A system that no machine at hand can build keeps no other from being built, and its
// reason is Nix's own.
func TestBuildOfWhatCannotBeBuiltHere(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `let foreign = system "foreign" { system = "m68k-linux"; }; in { nodes = {
	    a.toplevel = system "a" { inherit foreign; };
	    b.toplevel = system "b" { inherit foreign; };
	    c.toplevel = system "c" { requiredSystemFeatures = [ "moon" ]; };
	    d.toplevel = system "d" { args = [ "-c" "echo the reason; exit 3" ]; };
	    e.toplevel = system "e" { dep = system "dep" {}; };
	    f.toplevel = system "f" {};
	  }; }`, "nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	roots := t.TempDir()
	failed, err := Builder{Runner: store.Runner, Roots: roots}.Build(t.Context(), m.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ node, want string }{
		{"a", "m68k-linux"}, {"b", "m68k-linux"}, {"c", "moon"}, {"d", "the reason"},
	} {
		if err := failed[test.node]; err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "will be built") {
			t.Errorf("%s: got %v, want Nix's words with %q", test.node, err, test.want)
		}
	}
	for _, n := range m.Nodes {
		if (n.Name == "e" || n.Name == "f") && (failed[n.Name] != nil || !rooted(t, roots, n.Toplevel.String())) {
			t.Errorf("%s was not built, or nothing keeps it: %v", n.Name, failed[n.Name])
		}
	}
}

// counts counts how often a program is called with some word among its arguments.
type counts struct {
	child.Runner
	word  string
	calls int
}

func (c *counts) Run(ctx context.Context, command child.Command) (child.Result, error) {
	if slices.Contains(command.Args, c.word) {
		c.calls++
	}
	return c.Runner.Run(ctx, command)
}

// However many systems are for another platform, the builds of this one's are begun twice at most.
func TestBuildBesideManyOfAnotherPlatform(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `let
	    foreign = i: { name = "n${toString i}"; value.toplevel = system "foreign-${toString i}" { system = "m68k-linux"; }; };
	  in { nodes = { own.toplevel = system "own" {}; } // builtins.listToAttrs (builtins.genList foreign 6); }`, "nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == "own" })
	runner := &counts{Runner: store.Runner, word: needsOf(m.Nodes[i])[0].Target()}
	failed, err := Builder{Runner: runner, Roots: t.TempDir()}.Build(t.Context(), m.Nodes)
	if err != nil || len(failed) != 6 || failed["own"] != nil {
		t.Errorf("failed: %v, %v", failed, err)
	}
	if runner.calls > 2 {
		t.Errorf("the build of this platform's system was begun %d times", runner.calls)
	}
	for name, err := range failed {
		if !strings.Contains(err.Error(), "m68k-linux") || !strings.Contains(err.Error(), "foreign-"+name[1:]) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func rooted(t *testing.T, dir, path string) bool {
	t.Helper()
	links, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, link := range links {
		if target, err := os.Readlink(link); err == nil && target == path {
			return true
		}
	}
	return false
}

// With -L the builder's output is in the stream, and only there.
func TestBuildLogs(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `{ nodes.a.toplevel = system "a" { args = [ "-c" "echo a line; exit 3" ]; }; }`, "nodes", nil)
	if err != nil {
		t.Fatal(err)
	}
	var stream strings.Builder
	failed, err := Builder{Runner: store.Runner, Roots: t.TempDir(), Logs: true, Stderr: &stream}.Build(context.Background(), m.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(stream.String(), "a line\n") {
		t.Errorf("the stream is %q", stream.String())
	}
	if failed["a"] == nil || !strings.Contains(failed["a"].Error(), "failed with exit code 3") {
		t.Errorf("got %v", failed["a"])
	}
}
