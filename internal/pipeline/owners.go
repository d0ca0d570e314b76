package pipeline

import (
	"cmp"
	"context"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// libraryInput is the name of the flake input that the lines in our advice use.
const libraryInput = "deploy-ssh"

// readSource finds out who deploys the nodes, and from which revision. It comes before their systems are evaluated: a node
// that has one by then got it from --store-path.
func (p *Pipeline) readSource(ctx context.Context) error {
	p.checkout = &checkout.Checkout{Local: p.caller().Local()}
	s := &job.Source{Revisions: map[string]*host.Revision{}}
	ref := ""
	if p.Flake != nil {
		p.checkout.Dir, s.Repository = p.Flake.Revision.Repository, p.Flake.Revision.Repository
		ref = p.Flake.GitRef
		s.HasLibrary = p.Flake.HasInput(ctx, libraryInput)
		revision := p.checkout.Complete(ctx, p.Flake.Revision.Revision)
		for _, n := range p.Nodes {
			if n.Toplevel.IsZero() {
				s.Revisions[n.Name] = revision
			}
		}
	}
	if p.Source.Plan != nil {
		p.checkout.Dir = "." // git only answers there if it has the plan's commit
		for _, n := range p.Source.Plan.Nodes {
			s.Revisions[n.Name] = n.Revision // the checkout may have moved on
		}
	}
	for _, revision := range s.Revisions {
		if s.Branch == "" && p.Verb.Has(readsBranch) {
			s.Branch = p.checkout.Branch(ctx, revision, ref)
		}
	}
	s.Deployer, p.source = p.checkout.Deployer(ctx), s
	if p.Origin != nil {
		p.Origin(p.origin(ctx))
	}
	return nil
}

// origin describes the run for its report. All nodes that have a revision have the same one.
func (p *Pipeline) origin(ctx context.Context) history.Origin {
	o := history.Origin{By: &p.source.Deployer}
	if p.Select.Undo != nil {
		o.Undoes = p.Select.Undo.Name
	}
	if p.Rollback.ToCommit() {
		o.ToCommit = p.Rollback.Commit.Hash
	}
	if p.Rollback != nil {
		o.Missed = p.Rollback.Unnamed
		o.Surveyed = cmp.Or(p.Rollback.Decision, &lastchange.Decision{Runs: p.Rollback.Evidence.Retried}).Runs
	}
	if p.Verb.Has(deploys) {
		o.RunID = p.runRecord().ID
	}
	for _, revision := range p.source.Revisions {
		if p.Verb.Has(deploys) && revision.Valid() {
			o.Revision, o.Subject = revision, p.checkout.Subject(ctx, revision.Commit)
			break
		}
	}
	return o
}

// owners tells the machines of a map's nodes apart, by the systems that are evaluated by now, and by others on demand.
func (p *Pipeline) owners() *session.Owners {
	o := &session.Owners{Systems: map[string]storepath.Path{}, Replaced: p.Select.Replace, Alternatives: p.Map.Alternatives}
	o.HostName = func(toplevel storepath.Path) string {
		system, _ := closure.Inspect(toplevel.String()) // one that isn't built has no name
		return system.HostName
	}
	for _, name := range p.leftOut {
		o.Systems[name] = storepath.Path{}
	}
	for _, n := range p.Nodes {
		o.Systems[n.Name] = n.Toplevel
	}
	for _, n := range p.Map.Nodes {
		if n.IsLeftover() { // its machine may be that of the renamed node
			delete(o.Systems, n.Name)
		}
	}
	var one sync.Mutex // an evaluation takes much memory
	known := map[string]storepath.Path{}
	o.Evaluate = func(ctx context.Context, node string) storepath.Path {
		one.Lock()
		defer one.Unlock()
		if _, tried := known[node]; !tried && p.Source.Ref != "" {
			known[node] = systemOf(ctx, p.Request, node)
		}
		return known[node]
	}
	return o
}

// systemOf evaluates the system of one node, silently; a zero path if that fails.
func systemOf(ctx context.Context, of Request, node string) (system storepath.Path) {
	which := Selection{Include: []nodemap.Selector{nodemap.SelectorOf(node, nodemap.SystemProfile)}, TargetHost: of.Select.TargetHost}
	from := of.Source
	from.NoSystems = false
	p, err := Load(ctx, Request{Deployer: of.Deployer, Verb: evaluateSystem, Source: from, Select: which, Login: of.Login, Job: of.Job, Out: Silent()})
	if err != nil {
		return system
	}
	defer p.Close()
	if p.evaluateAll(ctx) != nil || len(p.Nodes) != 1 {
		return system
	}
	return p.Nodes[0].Toplevel
}
