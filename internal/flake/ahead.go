package flake

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// pause is how long no further system may come before a build begins.
const pause = 100 * time.Millisecond

// BuildComing builds systems while others are still being evaluated. Each build has the systems that
// came during the one before. After a failure it waits for all the others, and leaves out those that
// need what failed: Nix would try it again. The capacity of coming, if it has one, says how many will come. The results are those
// of [Builder.Build].
func (b Builder) BuildComing(ctx context.Context, coming <-chan nodemap.Node) (map[string]error, error) {
	limit := cmp.Or(b.Limit, BuildLimit)
	left := limit // the time for builds, without the waits between them
	all := map[string]error{}
	roots := b.Roots
	for i, expected := 0, cap(coming); ; i++ {
		nodes := gather(coming, expected, len(all) > 0)
		if expected -= len(nodes); len(nodes) == 0 {
			return all, nil
		}
		b.Roots = filepath.Join(roots, strconv.Itoa(i))
		if err := os.Mkdir(b.Roots, 0o700); err != nil {
			return nil, fmt.Errorf("making a directory for gc roots: %w", err)
		}
		began := time.Now()
		limited, cancel := context.WithTimeoutCause(ctx, left, fmt.Errorf("building took longer than %v", limit))
		said := failures(all)
		nodes = slices.DeleteFunc(nodes, func(n nodemap.Node) bool {
			if err := b.doomed(limited, n, said); err != nil {
				all[n.Name] = err
				b.Tracker.Set(n.Name, building.Failed)
			}
			return all[n.Name] != nil
		})
		failed, err := b.Build(limited, nodes)
		cancel()
		left -= time.Since(began)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, failed)
	}
}

// failures are Nix's errors about the nodes that did not build, each once.
func failures(nodes map[string]error) (said []string) {
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		all := words(nodes[name])
		if strings.HasPrefix(all, "cannot build on '") {
			continue // Nix may reach the builder next time, and the error alone would hide that cause
		}
		for _, p := range paragraphs(all) {
			if !slices.Contains(said, p) {
				said = append(said, p)
			}
		}
	}
	return said
}

// doomed returns those of Nix's errors that a build of the node's system would repeat; nil if there are none, or if Nix
// doesn't say what it would build.
func (b Builder) doomed(ctx context.Context, n nodemap.Node, said []string) error {
	if len(said) == 0 || n.DrvPath.IsZero() {
		return nil
	}
	target := n.SystemNeed().Target()
	var plan strings.Builder
	_, _ = b.Runner.Run(ctx, child.Command{
		Name: "nix-store", Args: append(b.withOptions("--dry-run", "--realise"), target), Stderr: &plan, Subject: "nix-store --realise --dry-run",
	})
	if own := about(strings.Fields(plan.String()), said); own != "" {
		return &child.Error{Subject: "building " + target, ExitCode: 1, Stderr: own}
	}
	return nil
}

// gather returns the nodes that have come, or every one that will come; none at the end. It waits for no more than expected.
func gather(coming <-chan nodemap.Node, expected int, every bool) []nodemap.Node {
	var nodes []nodemap.Node
	for {
		var enough <-chan time.Time
		if len(nodes) > 0 && !every {
			enough = time.After(pause)
		}
		select {
		case n, more := <-coming:
			if !more {
				return nodes
			}
			if nodes = append(nodes, n); len(nodes) == expected {
				return nodes
			}
		case <-enough:
			return nodes
		}
	}
}
