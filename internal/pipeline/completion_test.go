package pipeline

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Completion reads a copy of the index in the user's Nix cache, so that nothing it writes reaches the user's own.
func TestCompletionGetsACopyOfTheFetcherCache(t *testing.T) {
	for variable, folder := range map[string]string{"HOME": ".cache/nix", "XDG_CACHE_HOME": "nix", "NIX_CACHE_HOME": "."} {
		t.Run(variable, func(t *testing.T) {
			base := t.TempDir()
			users := filepath.Join(base, folder)
			if err := os.MkdirAll(users, 0o700); err != nil {
				t.Fatal(err)
			}
			index := []string{"fetcher-cache-v3.sqlite", "fetcher-cache-v3.sqlite-wal"}
			for _, name := range append([]string{"binary-cache-v6.sqlite"}, index...) {
				if err := os.WriteFile(filepath.Join(users, name), []byte("user's"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			r := Request{Deployer: Deployer{Dir: t.TempDir(), Env: []string{"PATH=" + os.Getenv("PATH"), variable + "=" + base}}}
			if err := os.WriteFile(filepath.Join(r.Dir, "flake.nix"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			evaluator, dir, err := r.CompletionEvaluator(t.Context(), ".#nodes")
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = dir.Close() }()
			private := ""
			for _, entry := range evaluator.Runner.(child.Local).Env {
				if value, ok := strings.CutPrefix(entry, "NIX_CACHE_HOME="); ok {
					private = value
				}
			}
			entries, _ := os.ReadDir(private)
			var names []string
			for _, entry := range entries {
				names = append(names, entry.Name())
			}
			if !slices.Equal(names, index) {
				t.Fatalf("Nix's cache %q has %q, want %q", private, names, index)
			}
			copied, _ := os.ReadFile(filepath.Join(private, index[0]))
			if err := os.WriteFile(filepath.Join(private, index[0]), []byte("the flake's"), 0o600); err != nil {
				t.Fatal(err)
			}
			if own, _ := os.ReadFile(filepath.Join(users, index[0])); string(own) != "user's" || string(copied) != "user's" {
				t.Errorf("the copy had %q, and the user's cache now has %q", copied, own)
			}
		})
	}
}

// Completion finds the inputs in Nix's git repositories, and adds nothing to those.
func TestCompletionBorrowsTheCachedRepositories(t *testing.T) {
	tooltest.Need(t, "git")
	for _, repository := range []string{"tarball-cache", "tarball-cache-v2", "gitv3/0abc"} {
		users, private := t.TempDir(), filepath.Join(t.TempDir(), "nix")
		sh := func(cache, script string) string {
			t.Helper()
			c := exec.CommandContext(t.Context(), "sh", "-ec", script)
			c.Dir = cache
			c.Env = []string{"PATH=" + os.Getenv("PATH"), "GIT_DIR=" + filepath.Join(cache, repository)}
			out, err := c.CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %s: %v\n%s", repository, script, err, out)
			}
			return string(out)
		}
		sh(users, `mkdir -p "$GIT_DIR" eval-cache-v5; git init -q --bare
			git tag packed $(echo packed | git hash-object -w --stdin); git gc -q
			git tag loose $(echo loose | git hash-object -w --stdin)`)
		const contents = "find . -type f -exec cksum {} + | sort"
		before := sh(users, contents)
		if err := copyFetcherCache(users, private); err != nil {
			t.Fatal(err)
		}
		got := sh(private, `[ ! -e eval-cache-v5 ]; git cat-file -p loose
			git tag new $(echo new | git hash-object -w --stdin); git pack-refs --all; git repack -q
			rm "$GIT_DIR/objects/info/alternates"; git cat-file -p packed`)
		if got != "loose\npacked\n" || sh(users, contents) != before {
			t.Errorf("%s: read %q; the user's cache was\n%sand is\n%s", repository, got, before, sh(users, contents))
		}
	}
}
