package cli

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// builtInterval is how often to look for finished systems during a build. Nix reports them only at its end.
const builtInterval = time.Second

// watchBuilds calls built with each node once the store has its system and what its steps need. It returns when ctx ends.
func watchBuilds(ctx context.Context, p Process, nodes []nodemap.Node, built func(name string)) {
	for nodes = slices.Clone(nodes); len(nodes) > 0; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(builtInterval):
		}
		nodes = slices.DeleteFunc(nodes, func(n nodemap.Node) bool {
			there := inStore(ctx, p, n)
			if there {
				built(n.Name)
			}
			return there
		})
	}
}

func inStore(ctx context.Context, p Process, n nodemap.Node) bool {
	var paths []string
	for _, need := range append(slices.Clip(n.Needs), n.SystemNeed()) {
		if _, err := os.Lstat(need.Path.String()); err != nil {
			return false
		}
		paths = append(paths, need.Path.String())
	}
	invalid, err := closure.Invalid(ctx, p.local(), paths) // a path exists while it is still being made
	return err == nil && len(invalid) == 0
}
