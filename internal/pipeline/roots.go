package pipeline

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// keepDerivations protects the derivations of evaluated nodes from the garbage collector until the run ends. Hours can
// pass before a node's turn, or before the builds ahead of it have ended. keep doesn't block, and wait returns when all
// roots are made.
func (p *Pipeline) keepDerivations(ctx context.Context) (keep func(nodemap.Node), wait func()) {
	evaluated := make(chan nodemap.Node, len(p.Nodes))
	builder := flake.Builder{Runner: p.caller().nix(p.Source.Untrusted), Options: p.nixOptions}
	var keeping conc.WaitGroup
	keeping.Go(func() {
		batches := 0
		for first := range evaluated {
			batch := []nodemap.Node{first}
			for len(evaluated) > 0 {
				batch = append(batch, <-evaluated)
			}
			batches++
			link := filepath.Join(p.runDir.Path, fmt.Sprint("derivations-", batches))
			if err := builder.KeepInputs(ctx, link, batch); err != nil && ctx.Err() == nil {
				p.Say("note: a garbage collection on this machine could make this run fail: %v", err)
			}
		}
	})
	keep = func(n nodemap.Node) {
		buildsAtOnce := len(p.Nodes) == 1 && !p.builtElsewhere(n)
		if !buildsAtOnce {
			evaluated <- n
		}
	}
	wait = func() {
		close(evaluated)
		keeping.Wait()
	}
	return keep, wait
}
