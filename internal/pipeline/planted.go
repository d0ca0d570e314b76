package pipeline

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// nix runs a Nix that evaluates or builds what a flake says.
func (d Deployer) nix(untrusted bool) child.Local {
	if untrusted {
		d.Env = trust.NixEnv(d.Env)
	}
	return d.Local()
}

// flakeRunner returns a runner with which Nix may read a flake.
func flakeRunner(d Deployer, untrusted bool) (child.Local, error) {
	runner := d.nix(untrusted)
	env, err := againstPlanted(d, untrusted)
	runner.Env = slices.Concat(runner.Env, env)
	return runner, err
}

// againstPlanted keeps git from a bare repository that an untrusted branch or another user has planted. Nix starts git
// in our folder, git searches from there upwards, and it runs the commands that a repository's config names. The
// returned variables end that search below a folder where anybody can write.
func againstPlanted(d Deployer, untrusted bool) ([]string, error) {
	start, err := filepath.Abs(d.Path("."))
	if err != nil {
		return nil, err
	}
	start = real(start)
	for dir := start; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		has := func(name string) bool {
			_, err := os.Lstat(filepath.Join(dir, name))
			return err == nil
		}
		info, err := os.Stat(dir)
		public := err == nil && isPublic(info)
		switch {
		case public && dir != start && strings.Contains(dir, ":"): // git's list of folders has no escape for it
			return nil, fmt.Errorf("reading the flake: other users could create a git repository in %q, and because its path contains a colon, git can't be told to stop searching there. "+
				"Run deploy-ssh from another folder, such as the top of a git checkout", dir)
		case public && dir != start:
			const ceiling = "GIT_CEILING_DIRECTORIES"
			return []string{ceiling + "=" + dir + ":" + d.Getenv(ceiling)}, nil
		case has(".git") && untrusted && inMercurial(dir):
			return nil, fmt.Errorf("reading the flake: %q is in or below a folder with .hg. A Mercurial branch could have committed it, and its config can run commands. "+
				"Copy the flake without .git to a folder outside that checkout, and give its path:\n  deploy-ssh check --untrusted path:FOLDER", filepath.Join(dir, ".git"))
		case has(".git") && !public: // no branch of git can contain that
			return nil, nil
		case (untrusted || public) && has("HEAD") && (has("refs") || has("commondir")):
			return nil, fmt.Errorf("reading the flake: git would treat %q as a repository, whose config can run commands. "+
				"Change to the top of your checkout, and give the flake's path from there:\n  deploy-ssh check ./FOLDER", dir)
		}
	}
	return nil, nil
}

func inMercurial(dir string) bool {
	if _, err := os.Lstat(filepath.Join(dir, ".hg")); err == nil {
		return true
	}
	return dir != filepath.Dir(dir) && inMercurial(filepath.Dir(dir))
}
