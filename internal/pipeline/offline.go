package pipeline

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// maySkip reports whether an offline host is no failure. Whoever asks for a node by its name expects it to be there.
// A run must not succeed because an earlier deploy has cut the host off.
func (p *Pipeline) maySkip(n nodemap.Node) bool {
	switch {
	case history.Unsettled(p.retried, n.Name):
		return false
	case p.Select.SkipOffline != nil:
		return *p.Select.SkipOffline
	case !n.Optional || n.Combined || n.Named && !slices.Contains(p.unnamed, n.Name):
		return false
	}
	return !slices.Contains(history.Lasts(p.retried), history.Last{Node: n.Name, Verdict: verdict.Unreachable}) && p.Past.History.Lockout(n.Name).Verdict == ""
}

// evaluateOnline is [Pipeline.evaluate], but finds the offline hosts meanwhile, and doesn't call each with their nodes.
func (p *Pipeline) evaluateOnline(ctx context.Context, each func(nodemap.Node)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	hosts, nodes := p.newFleet(), slices.Clone(p.Nodes)
	found := make(chan fleet.Offline, 1)
	go func() { found <- hosts.FindOffline(ctx, nodes) }()
	var held []nodemap.Node
	keep, waitForRoots := p.keepDerivations(ctx)
	defer waitForRoots()
	err := p.evaluate(ctx, func(n nodemap.Node) {
		keep(n)
		if n.MaySkip {
			held = append(held, n)
		} else {
			each(n)
		}
	})
	if err != nil {
		stop()
		held = nil
	}
	p.offline = <-found
	for _, n := range held {
		if p.offline[n.Name] == "" {
			each(n)
		}
	}
	return err
}

// online returns the nodes that have a system, or may get one, and whose hosts are not skipped.
func (p *Pipeline) online() []nodemap.Node {
	return slices.DeleteFunc(slices.Clone(p.Nodes), func(n nodemap.Node) bool {
		return n.EvalError != "" || len(n.Payload()) == 0 && n.Refusal(true) != "" || p.offline[n.Name] != ""
	})
}
