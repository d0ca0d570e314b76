package flake

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// lix is the real Nix without what Lix 2.94 has removed (lix/nix/eval.cc).
type lix struct{ child.Runner }

func (l lix) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.Contains(c.Args, "--write-to") {
		return child.Result{}, said("error: --write-to is gone")
	}
	return l.Runner.Run(ctx, c)
}

// The answers come between the flake's own traces, in any format, and the operator sees only the latter.
func TestAnswersAmongMessages(t *testing.T) {
	t.Parallel()
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = {
	  a.toplevel = builtins.trace "own words" (system "a" { });
	  b.toplevel = throw "no b";
	  c.toplevel = "${system "c" { }}";
	  d.toplevel = abort "no d";
	}; }`) + "#nodes"
	for _, args := range [][]string{nil, {"--quiet", "--quiet", "--quiet"}, {"-L"}, {"--log-format", "internal-json"}} {
		var shown strings.Builder
		m, err := Evaluator{Runner: lix{store.Runner}, Processes: 1}.Evaluate(t.Context(), Request{Ref: ref, Args: args, Stderr: func() io.Writer { return &shown }})
		if want := "a b:failed c d:failed by name"; err != nil || brief(m) != want {
			t.Fatalf("%q: got %s, %v; want %s", args, brief(m), err, want)
		}
		if all := shown.String() + m.Nodes[3].EvalError; !strings.Contains(all, "trace: own words") || strings.Contains(all, m.Nodes[0].DrvPath.String()) {
			t.Errorf("%q: shown\n%s", args, all)
		}
	}
}

// lazy is the real Nix, but its metadata names no copy of the flake that exists.
type lazy struct {
	child.Runner
	// unhashed is Determinate Nix with lazy trees, which names neither copy nor hash (src/nix/flake.cc). Without it, this
	// is Nix 2.35, which names the copy that it would make.
	unhashed bool
}

func (l lazy) Run(ctx context.Context, c child.Command) (child.Result, error) {
	result, err := l.Runner.Run(ctx, c)
	if err != nil || !slices.Contains(c.Args, "metadata") {
		return result, err
	}
	var doc map[string]any
	if err := json.Unmarshal(result.Stdout, &doc); err != nil {
		return result, err
	}
	if path, ok := doc["path"].(string); ok {
		doc["path"] = path + "-not-copied"
	}
	if l.unhashed {
		delete(doc, "path")
		delete(doc, "url")
		delete(doc, "fingerprint")
		delete(doc["locked"].(map[string]any), "narHash")
		if doc["revision"] == nil {
			delete(doc["locked"].(map[string]any), "lastModified")
		}
	}
	result.Stdout, err = json.Marshal(doc)
	return result, err
}

// The cache and the guard against an edit need no copy of the flake, and no hash from Nix.
func TestLazySources(t *testing.T) {
	for name, test := range map[string]struct{ git, unhashed bool }{
		"a folder without a copy": {}, "a repository without a copy": {git: true},
		"a folder without a hash": {unhashed: true}, "a repository without a hash": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := newKeeping(t, named)
			k.run.Runner = lazy{k.store.Runner, test.unhashed}
			k.write("name", "one")
			if test.git {
				k.git("init", "-q")
				k.git("add", ".")
				k.ref = k.dir + "#nodes"
			}
			k.expect("the first run", true, "one", nil)
			k.expect("the same again", false, "one", nil)
			k.write("name", "two")
			k.expect("after an edit", true, "two", nil)
			k.write("name", "six")
			k.run.before = func([]string) { k.write("name", "ten") }
			if _, err := (Evaluator{Runner: k.run, Cache: k.keep}).Evaluate(t.Context(), Request{Ref: k.ref}); !errors.Is(err, evaluation.ErrChanged) {
				t.Errorf("an edit meanwhile: got %v, want %v", err, evaluation.ErrChanged)
			}
		})
	}
}

// Without a copy, only Nix can show the flake.nix of a revision.
func TestLazyRevision(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.run.Runner = lazy{k.store.Runner, true}
	k.write("name", "one")
	k.git("init", "-qb", "pure")
	k.git("add", ".")
	k.git("commit", "-qm", "pure")
	k.git("checkout", "-qb", "impure")
	text, err := os.ReadFile(filepath.Join(k.dir, "flake.nix"))
	if err != nil {
		t.Fatal(err)
	}
	k.write("flake.nix", string(text)+"# pure-eval")
	k.git("commit", "-qam", "impure")
	k.git("checkout", "-q", "pure")
	k.ref = "git+file://" + k.dir + "?ref=pure#nodes"
	k.expect("the first run", true, "one", nil)
	k.expect("the same again", false, "one", nil)
	k.ref = "git+file://" + k.dir + "?ref=impure#nodes"
	for range 2 {
		if m, evaluated := k.evaluate(nil); !evaluated || !strings.Contains(m.Evaluation.Uncached, "mentions the setting pure-eval") {
			t.Errorf("evaluated %v, %+v", evaluated, m.Evaluation)
		}
	}
}

// What the operator didn't turn off is said, once.
func TestWithoutGuardOrCache(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, named)
	k.write("name", "one")
	k.run.Runner = failing{k.store.Runner, "metadata"}
	m, _ := k.evaluate(nil)
	if w := m.Evaluation.Warnings; len(w) != 1 || !strings.Contains(w[0], "edits made while it runs won't be detected") {
		t.Errorf("without metadata: warned %q", w)
	}
	k.run.Runner = failing{k.store.Runner, "--version"}
	m, _ = k.evaluate(nil)
	if w := m.Evaluation.Warnings; len(w) != 1 || !strings.Contains(w[0], "the evaluation cache is not used") {
		t.Errorf("without a version: warned %q", w)
	}
}

// failing is the real Nix, but fails with some argument.
type failing struct {
	child.Runner
	argument string
}

func (f failing) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.Contains(c.Args, f.argument) {
		return child.Result{}, said("error: unknown")
	}
	return f.Runner.Run(ctx, c)
}

// Nix 2.35 and Determinate Nix copy a flake to the store only if a text of the answer remembers that it refers to it.
func TestFilesOfTheFlakeItself(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	k.write("file", "text")
	k.write("flake.nix", `{ outputs = { self }: {
	  secret = [ { name = "a"; toplevel = abort "no"; secrets.db.age = "${self}/file"; } ];
	  step = [ { name = "a"; toplevel = abort "no"; before = [ { name = "s"; run = [ "${self}/file" ]; } ]; } ];
	  key = [ { name = "a"; toplevel = abort "no"; ssh.key = "${self}/file"; } ];
	}; }`)
	for attribute, file := range map[string]func(nodemap.Node) string{
		"secret": func(n nodemap.Node) string { return n.Secrets["db"].Age },
		"step":   func(n nodemap.Node) string { return n.HostNeeds()[0].Path.String() + "/file" },
		"key":    func(n nodemap.Node) string { return n.SSH.Key },
	} {
		k.ref = "path:" + k.dir + "#" + attribute
		answer, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{
			"eval", k.ref, "--apply", "value: builtins.hasContext (builtins.toJSON ((" + Request{}.mapExpression() + ") value))",
		}})
		if got := strings.TrimSpace(string(answer.Stdout)); got != "true" {
			t.Errorf("%s: the answer refers to the flake: %s, %v", attribute, got, err)
		}
		for _, when := range []string{"at first", "after the garbage is collected"} {
			m, _ := k.evaluate(func(r *Request) { r.SettingsOnly = true })
			if text, err := os.ReadFile(file(m.Nodes[0])); string(text) != "text" {
				t.Errorf("%s, %s: read %q, %v", attribute, when, text, err)
			}
			if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix-store", Args: []string{"--gc"}}); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// beforeTheLock is the real Nix, but the metadata that writes a lock file has another hash than the flake has afterwards,
// as in Nix 2.35.
type beforeTheLock struct{ child.Runner }

func (b beforeTheLock) Run(ctx context.Context, c child.Command) (child.Result, error) {
	result, err := b.Runner.Run(ctx, c)
	if slices.Contains(c.Args, "metadata") && strings.Contains(string(result.Stderr), "creating lock file") {
		result.Stdout = []byte(strings.ReplaceAll(string(result.Stdout), "sha256-", "sha256-earlier"))
	}
	return result, err
}

func TestTheRunThatLocksIsKept(t *testing.T) {
	t.Parallel()
	k := inputs(t)
	k.run.Runner = beforeTheLock{k.store.Runner}
	k.expect("the first run", true, "xone", nil)
	k.expect("the same again", false, "xone", nil)
}
