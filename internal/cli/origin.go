package cli

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// origin says who deploys the nodes, and from which revision. Call it before their systems are evaluated: a node
// that has one by then got it from --store-path.
func (m loaded) origin(ctx context.Context, p Process) *fleet.Source {
	s := &fleet.Source{Checkout: &checkout.Checkout{Local: p.local()}, Revisions: map[string]*host.Revision{}}
	if m.mapping != nil {
		s.Checkout.Dir = m.mapping.Revision.Repository
		revision := s.Checkout.Complete(ctx, m.mapping.Revision.Revision)
		for _, n := range m.nodes {
			if n.Toplevel.IsZero() {
				s.Revisions[n.Name] = revision
			}
		}
	}
	s.Deployer = s.Checkout.Deployer(ctx)
	return s
}
