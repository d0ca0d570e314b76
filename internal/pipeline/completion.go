package pipeline

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// CompletionEvaluator is [Request.Evaluator] for shell completion, which never trusts the flake. Nix therefore gets a private
// cache, but that starts with a copy of the user's index of fetched inputs. Without the index, Nix reads and copies
// each input again although the store has it, which for nixpkgs takes longer than completion waits.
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

// copyFetcherCache copies Nix's SQLite databases of fetched inputs, with their journals, from one cache folder to another.
func copyFetcherCache(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	err = os.MkdirAll(to, 0o700)
	for _, entry := range entries {
		if name := entry.Name(); err == nil && strings.HasPrefix(name, "fetcher-cache-") && entry.Type().IsRegular() {
			err = copyCacheFile(filepath.Join(from, name), filepath.Join(to, name))
		}
	}
	return err
}

func copyCacheFile(from, to string) error {
	source, err := os.Open(from) // #nosec G304 -- the user's own cache
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	target, err := os.Create(to) // #nosec G304 -- in the run's private folder
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return errors.Join(err, target.Close())
}
