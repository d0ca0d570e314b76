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

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

const (
	// pause is how long no further system may come before downloads and configuration files begin.
	pause = 100 * time.Millisecond
	// longPause is the same before a package is compiled. It only ends if an evaluation is stuck, or waits for a build.
	longPause = time.Minute
)

// BuildComing builds systems while others are still being evaluated. Each build has the systems that came during the one
// before. A running Nix takes no further work, so a build that would compile a package first waits for the other systems.
// So does one after a failure, and it leaves out the systems that need what failed: Nix would try it again.
// The capacity of coming, if it has one, says how many will come. The results are those of [Builder.Build], but the
// failures so far are also returned with an error.
func (b Builder) BuildComing(ctx context.Context, coming <-chan nodemap.Node) (map[string]error, error) {
	limit := cmp.Or(b.Limit, BuildLimit)
	left := limit // the time for builds, without the waits between them
	all := map[string]error{}
	roots := b.Roots
	queue := arrivals{coming: coming}
	for i := 0; ; i++ {
		nodes := queue.gather(nil, pause)
		if len(nodes) == 0 {
			return all, nil
		}
		if !queue.hasEnded && (len(all) > 0 || b.compiles(ctx, nodes)) {
			b.Tracker.Wait("waiting for the other systems, to build them all together")
			nodes = queue.gather(nodes, longPause)
		}
		b.Roots = filepath.Join(roots, strconv.Itoa(i))
		if err := os.Mkdir(b.Roots, 0o700); err != nil {
			return all, fmt.Errorf("making a directory for gc roots: %w", err)
		}
		began := time.Now()
		limited, cancel := context.WithTimeoutCause(ctx, left, fmt.Errorf("building took longer than %v", limit))
		said := failures(all)
		hasStopped := len(all) > 0 && building.StopsAtFirstError(b.Options)
		nodes = slices.DeleteFunc(nodes, func(n nodemap.Node) bool {
			err := b.doomed(limited, n, said)
			if err == nil && hasStopped {
				err = errStopped
			}
			if err != nil {
				all[n.Name] = err
				b.Tracker.Set(n.Name, building.Failed)
			}
			return all[n.Name] != nil
		})
		failed, err := b.Build(limited, nodes)
		cancel()
		left -= time.Since(began)
		if err != nil {
			return all, err
		}
		maps.Copy(all, failed)
	}
}

// compiles reports whether a build of the nodes would compile a package. If Nix can't tell, the build will say why.
func (b Builder) compiles(ctx context.Context, nodes []nodemap.Node) bool {
	var derived []nodemap.Need
	for _, n := range nodes {
		derived = append(derived, slices.DeleteFunc(needsOf(n), func(need nodemap.Need) bool { return need.DrvPath.IsZero() })...)
	}
	b.Stderr = nil // the build repeats Nix's warnings
	work, err := b.DryRun(ctx, derived)
	return err == nil && len(work.Packages()) > 0
}

// failures are Nix's errors about the nodes that did not build, each once.
func failures(nodes map[string]error) (said []string) {
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		all := words(nodes[name])
		if strings.HasPrefix(all, "cannot build on '") {
			continue // Nix may reach the builder next time, and the error alone would hide that cause
		}
		said = append(said, paragraphs(all)...)
	}
	return lists.Distinct(said)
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

// arrivals are the nodes whose systems have been evaluated.
type arrivals struct {
	coming <-chan nodemap.Node
	taken  int
	// hasEnded says that no more will come.
	hasEnded bool
}

// gather adds the nodes that come, until none has come for a while. It waits for a first one as long as it takes.
func (a *arrivals) gather(nodes []nodemap.Node, while time.Duration) []nodemap.Node {
	for len(nodes) == 0 || !a.hasEnded {
		var enough <-chan time.Time
		if len(nodes) > 0 {
			enough = time.After(while)
		}
		select {
		case n, isOpen := <-a.coming:
			if !isOpen {
				a.hasEnded = true
				return nodes
			}
			nodes = append(nodes, n)
			a.taken++
			a.hasEnded = a.taken == cap(a.coming)
		case <-enough:
			return nodes
		}
	}
	return nodes
}
