package flake

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/nixtest"
	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

// Whoever names a new file in a flake learns why Nix doesn't find it.
func TestUntracked(t *testing.T) {
	tooltest.Need(t, "git")
	store := nixtest.New(t)
	dir := strings.TrimPrefix(store.Flake(t, `builtins.mapAttrs (_: file: [ { name = "a"; host = "a"; toplevel = import file; } ]) {
		new = ./new.nix; typo = ./mew.nix; ignored = ./secret.nix; deep = ./hosts/a.nix; directory = ./hosts; blank = ./. + "/a b.nix";
	} // { map = import ./new.nix; }`), "path:")
	runner := store.Runner
	runner.Dir = dir
	const prepare = "git init -q && echo secret.nix >.gitignore && git add . && mkdir hosts && touch new.nix secret.nix hosts/a.nix 'a b.nix'"
	if _, err := runner.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-c", prepare}}); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ in, ref, want string }{
		{".", ".#new", "new.nix is not tracked by git: git add new.nix"},
		{".", ".#map", "new.nix is not tracked by git: git add new.nix"},
		{".", ".#deep", "git add hosts"},
		{".", ".#blank", "git add 'a b.nix'"},
		{"hosts", ".#new", "git add ../new.nix"},
		{"..", dir + "#new", "git -C " + dir + " add new.nix"},
		{".", ".#ignored", "git ignores secret.nix"},
		{".", ".#typo", "mew.nix'"},
		{".", ".#directory", "hosts is not tracked by git: git add hosts"},
	} {
		runner.Dir = filepath.Join(dir, tt.in)
		var got string
		if m, err := (Evaluator{Runner: runner}).Evaluate(t.Context(), Request{Ref: tt.ref}); err != nil {
			got = err.Error()
		} else {
			got = m.Nodes[0].EvalError
		}
		// New versions of Nix have their own words.
		if !strings.Contains(got, tt.want) && !strings.Contains(got, "is not tracked by Git") {
			t.Errorf("%s in %s: %q, want %q", tt.ref, tt.in, got, tt.want)
		}
	}
}
