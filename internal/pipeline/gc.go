package pipeline

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// PreviewGC says what [Pipeline.GC] would free, and emits no result.
func (p *Pipeline) PreviewGC(ctx context.Context, o deploy.GCOptions) []report.Collected {
	o.Preview = true
	return p.newFleet().GC(ctx, p.Nodes, o)
}

// GC cleans up each host. A host that an agreed preview has not reached keeps that result, because nobody has seen what it would lose.
func (p *Pipeline) GC(ctx context.Context, o deploy.GCOptions) []report.Collected {
	unseen := func(n nodemap.Node) bool { return o.Agreed != nil && o.Agreed[n.Name].Freed == nil }
	all := p.fleet.GC(ctx, slices.DeleteFunc(slices.Clone(p.Nodes), unseen), o)
	for i, n := range p.Nodes {
		if unseen(n) {
			all = slices.Insert(all, i, o.Agreed[n.Name])
			all[i].Preview = false
		}
	}
	for i := range all {
		p.Emit(report.Record{Collected: &all[i]})
	}
	return all
}
