package flake

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Link creates links to valid store paths, by the absolute path of the link. They protect the paths
// from the garbage collector. Link replaces older links, and nothing else.
func (b Builder) Link(ctx context.Context, links map[string]string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, linkLimit, fmt.Errorf("no answer within %v", linkLimit))
	defer cancel()
	for _, link := range slices.Sorted(maps.Keys(links)) {
		keeping := fmt.Sprintf("keeping %s as %s", links[link], link)
		// #nosec G301 -- it holds links into the store, which everybody can read
		if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
			return fmt.Errorf("%s: %w", keeping, err)
		}
		if info, err := os.Lstat(link); err == nil && info.Mode()&os.ModeSymlink == 0 {
			return fmt.Errorf("%s: it exists and is not a link", keeping)
		}
		_, err := b.Runner.Run(ctx, child.Command{
			Name: "nix-store", Args: []string{"--realise", links[link], "--add-root", link, "--indirect"}, Subject: keeping,
		})
		if err != nil {
			return err
		}
	}
	return nil
}
