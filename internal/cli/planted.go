package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/review"
)

// flakeRunner returns a runner with which Nix may read the flake ref.
func flakeRunner(p Process, ref string, untrusted bool) (child.Local, error) {
	runner := p.local()
	if err := refuseForeign(p, ref); err != nil || !untrusted {
		return runner, err
	}
	runner.Env = slices.Concat(runner.Env, review.EvalEnv)
	return runner, refusePlanted(p)
}

// refusePlanted refuses to work in a folder that git would take for a bare repository. A branch can contain one, Nix
// starts git in our folder, and git runs the commands that the repository's config names.
func refusePlanted(p Process) error {
	start, err := filepath.Abs(p.path("."))
	if err != nil {
		return err
	}
	for dir := real(start); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		has := func(name string) bool {
			_, err := os.Lstat(filepath.Join(dir, name))
			return err == nil
		}
		if has(".git") { // no branch can contain that
			break
		}
		if has("HEAD") && (has("refs") || has("commondir")) {
			return fmt.Errorf("reading an untrusted flake: git takes %q for a repository, whose config can run commands. "+
				"Go to the top of your checkout, and name the flake from there:\n  deploy-ssh check ./FOLDER --untrusted", dir)
		}
	}
	return nil
}
