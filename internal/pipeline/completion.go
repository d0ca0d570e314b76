package pipeline

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// CompletionEvaluator is [Request.Evaluator] for shell completion, which never trusts the flake. Nix therefore gets a private
// cache, but that starts with the inputs that the user has fetched. Without them, Nix downloads or copies
// each input again, which for nixpkgs takes longer than completion waits.
func (r Request) CompletionEvaluator(ctx context.Context, ref string) (flake.Evaluator, *ssh.RunDir, error) {
	r.Source.Untrusted = true
	evaluator, dir, err := r.Evaluator(ctx, ref)
	if err != nil {
		return evaluator, dir, err
	}
	users := r.Getenv("NIX_CACHE_HOME")
	if users == "" {
		users = filepath.Join(cacheDir(r.Deployer), "nix")
	}
	private := filepath.Join(dir.Path, "cache", "nix") // see [Request.fetchEnv]
	if filepath.IsAbs(users) && copyFetcherCache(users, private) != nil {
		_ = os.RemoveAll(private) // Nix is slow without the index, but fails with a part of it
	}
	return evaluator, dir, nil
}

var (
	// fetched matches what Nix's cache has of its inputs: SQLite's indexes with their journals, and bare git repositories.
	fetched = regexp.MustCompile(`^(fetcher-cache-[^/]*|gitv3|(tarball-cache[^/]*|gitv3/[^/]+)(/(HEAD|config|packed-refs|shallow|refs(/.*)?))?)$`)
	// objects matches the contents of those repositories, which are too large to copy.
	objects = regexp.MustCompile(`^(tarball-cache[^/]*|gitv3/[^/]+)/objects$`)
)

// copyFetcherCache gives one cache folder the inputs of another. Whatever Nix adds stays in the new one.
func copyFetcherCache(from, to string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case entry.Type().IsRegular() && fetched.MatchString(name):
			return copyCacheFile(source, target)
		case !entry.IsDir():
			return nil
		case name == "." || fetched.MatchString(name):
			return os.MkdirAll(target, 0o700)
		case objects.MatchString(name):
			err = borrowObjects(source, target)
		}
		return cmp.Or(err, fs.SkipDir)
	})
}

// borrowObjects lets a git repository read another's objects. Newer Nix ignores the alternates of its tarball cache
// (packfilesOnly in git-utils.cc), so the packs also get links.
func borrowObjects(from, to string) error {
	err := errors.Join(os.MkdirAll(to+"/info", 0o700), os.MkdirAll(to+"/pack", 0o700))
	packs, _ := os.ReadDir(from + "/pack") // there may be none
	for _, pack := range packs {
		err = cmp.Or(err, os.Symlink(from+"/pack/"+pack.Name(), to+"/pack/"+pack.Name()))
	}
	return cmp.Or(err, os.WriteFile(to+"/info/alternates", []byte(from+"\n"), 0o600))
}

func copyCacheFile(from, to string) error {
	text, err := os.ReadFile(from) // #nosec G304 -- the user's own cache
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, 0o600) // #nosec G703 -- our own folder, and a name from a walk of the user's cache
}
