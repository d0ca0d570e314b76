package pipeline

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// evaluateAll evaluates the systems, unless the run wants only settings, and reports the nodes.
func (p *Pipeline) evaluateAll(ctx context.Context) error {
	if err := p.evaluate(ctx, func(nodemap.Node) {}); err != nil {
		return err
	}
	p.announce()
	return nil
}

func (p *Pipeline) announce() {
	p.Emit(report.Record{Plan: &report.Plan{Nodes: names(p.Nodes), Notes: p.notes}})
}

// evaluate calls each with every node that has a system, one at a time. It makes the identities meanwhile if they have
// waited for that; a wrong setting of theirs ends the evaluation.
func (p *Pipeline) evaluate(ctx context.Context, each func(nodemap.Node)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var wrong error
	var identifying conc.WaitGroup
	if p.identifyLater {
		nodes := slices.Clone(p.Nodes) // the others get their systems meanwhile
		identifying.Go(func() {
			if p.Identities, wrong = p.identifyAll(ctx, nodes); wrong != nil {
				stop()
			}
		})
	}
	err := p.evaluateSystems(ctx, each)
	identifying.Wait()
	return cmp.Or(wrong, err)
}

func (p *Pipeline) evaluateSystems(ctx context.Context, each func(nodemap.Node)) error {
	nodes := map[string]*nodemap.Node{}
	for i, n := range p.bystanders {
		nodes[n.Name] = &p.bystanders[i]
	}
	for i, n := range p.Nodes {
		nodes[n.Name] = &p.Nodes[i]
		if (!n.Toplevel.IsZero() && len(n.Profiles) == 0) || p.evaluatesElsewhere(n) {
			each(n)
		}
	}
	if p.Flake == nil {
		return nil
	}
	if p.remote.Remote == nil {
		defer p.Flake.Close()
	}
	err := p.Flake.Systems(ctx, func(evaluated nodemap.Node) {
		node := nodes[evaluated.Name]
		if node.Toplevel.IsZero() { // or else --store-path has given it
			node.Toplevel, node.DrvPath, node.System = evaluated.Toplevel, evaluated.DrvPath, evaluated.System
		}
		node.SetParts(evaluated)
		each(*node)
	})
	if err != nil {
		return p.fetch.explain(ctx, err)
	}
	how := p.Flake.Map.Evaluation
	phase := &report.Phase{Time: time.Now(), Name: report.Evaluate, OK: true, Seconds: time.Since(p.Flake.began).Seconds(), Cache: cacheUse(how), Notes: how.Warnings}
	p.Emit(report.Record{Phase: phase})
	for _, n := range p.Flake.Map.Nodes {
		if node := nodes[n.Name]; n.Selected {
			node.EvalError, node.Unhonoured = n.EvalError+p.fetch.advice(ctx, n.EvalError), append(node.Unhonoured, n.Unhonoured...)
		}
	}
	return nil
}

// cacheUse describes what the cache did for an evaluation, see [report.Phase].
func cacheUse(e nodemap.Evaluation) string {
	switch {
	case e.Uncached != "":
		return "off: " + e.Uncached
	case e.Cached:
		return "hit"
	}
	return "miss"
}

// evalProgress returns a function that reports how far the evaluation is, whenever that has changed.
func (p *Pipeline) evalProgress() func(done, total int, current []string) {
	last := ""
	return func(done, total int, current []string) {
		if progress := report.EvalProgress(done, total, current, time.Now()); progress.Text != last {
			last = progress.Text
			p.Emit(report.Record{Progress: &progress})
		}
	}
}

// lines returns a writer that emits each line of a local program as progress.
func (p *Pipeline) lines(phase report.PhaseName) *report.Lines {
	return &report.Lines{Line: func(text string) {
		p.fetch.hear(text)
		if strings.TrimSpace(text) != "" {
			p.Emit(report.Record{Progress: &report.Progress{Time: time.Now(), Phase: phase, Text: text}})
		}
	}}
}
