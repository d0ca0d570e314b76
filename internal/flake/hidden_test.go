package flake

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// hiding makes a repository with a file behind each thing that hides one from Nix.
const hiding = `set -e
git() { command git -c user.name=a -c user.email=a@b -c protocol.file.allow=always -c init.defaultBranch=main "$@"; }
mkdir ../other && cd ../other && echo 1 >a.nix && git init -q && git add . && git commit -qm a && cd "$OLDPWD"
git init -q
echo secret.nix >.gitignore
ln -s ../other link
ln -s "$(dirname "$PWD")/other/a.nix" absolute.nix
git submodule -q add ../other module
git add .
git commit -qm a
git branch old
touch later.nix packed.nix
echo 'packed.nix export-ignore' >.gitattributes
git add .
git commit -qm b
cp -R ../other nested
mkdir hosts
touch new.nix secret.nix hosts/a.nix 'a b.nix'`

// Whoever names a file in a flake's folder learns why Nix doesn't find it.
func TestHiddenFiles(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	store := nixtest.New(t)
	dir := strings.TrimPrefix(store.Flake(t, `builtins.mapAttrs (_: file: [ { name = "a"; host = "a"; toplevel = import file; } ]) {
		new = ./new.nix; typo = ./mew.nix; ignored = ./secret.nix; deep = ./hosts/a.nix; directory = ./hosts; blank = ./. + "/a b.nix";
		module = ./module/a.nix; nested = ./nested/a.nix; link = ./link/a.nix; absolute = ./absolute.nix; later = ./later.nix;
	} // { map = import ./new.nix; secret = [ { name = "a"; toplevel = null; secrets.a.age = ./module/a.nix; } ]; }`), "path:")
	runner := store.Runner
	runner.Dir = dir
	if _, err := runner.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-c", hiding}}); err != nil {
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
		{".", ".#module", "?submodules=1"},
		{".", ".#secret", "?submodules=1"},
		{".", ".#nested", "nested is a git repository of its own"},
		{".", ".#link", "link is a link that leads out of the flake"},
		{".", "path:" + dir + "#absolute", "absolute.nix is a link that leads out of the flake"},
		{".", "git+file://" + dir + "?ref=old#later", "later.nix is not in old"},
	} {
		runner.Dir = filepath.Join(dir, tt.in)
		var got string
		if m, err := (Evaluator{Runner: runner}).Evaluate(t.Context(), Request{Ref: tt.ref}); err != nil {
			got = err.Error()
		} else {
			got = m.Nodes[0].EvalError
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s in %s: %q, want %q", tt.ref, tt.in, got, tt.want)
		}
	}
	runner.Dir = dir
	s := Session{Evaluator: Evaluator{Runner: runner}, request: Request{Ref: ".#nodes"}}
	for words, want := range map[string]string{
		// Only some versions of Nix heed export-ignore.
		"error: path '/nix/store/00000000000000000000000000000000-source/packed.nix' does not exist": "export-ignore",
		// Lix names the link, not its target.
		"error: access to absolute path '/nix/store/00000000000000000000000000000000-source/link/a.nix' is forbidden in pure eval mode": "link is a link",
		// Newer ones advise git add, which doesn't help here.
		"error: Path 'module/a.nix' in the repository \"" + dir + "\" is not tracked by Git.": "?submodules=1",
		"error: Path 'module/a.nix' in the repository \"/input\" is not tracked by Git.":      "\"/input\" is not tracked",
	} {
		if got := s.withHidden(t.Context(), words); !strings.Contains(got, want) {
			t.Errorf("%s: %q, want %q", words, got, want)
		}
	}
}
