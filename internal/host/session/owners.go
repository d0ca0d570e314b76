package session

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Owners keeps a slip in an address from bringing one node's system to another node's machine.
type Owners struct {
	// Systems has all nodes of the map, selected or not, each with its toplevel if the run has evaluated that.
	Systems map[string]storepath.Path
	// Evaluate returns the toplevel of a node, or a zero path. Only a host that seems to be another node's costs that.
	Evaluate func(ctx context.Context, node string) storepath.Path
	// Replaced are the nodes whose machines the operator gives away.
	Replaced []string
	// Alternatives reports whether the map allows two nodes to be configurations for one machine, and HostName returns the host
	// name of a system that is built, or else nothing.
	Alternatives func(a, b string) bool
	HostName     func(storepath.Path) string
}

// claim returns the claim of another node that keeps this one from the host; nil if there is none.
func (o *Owners) claim(ctx context.Context, node string, h host.Host) *verdict.Claim {
	claim := verdict.ClaimOn(h, node, o.Systems)
	if claim == nil || slices.Contains(o.Replaced, claim.Node) {
		return nil
	}
	ours := o.system(ctx, node)
	// A mistyped address is the other node's, too, but then the systems have different host names.
	if o.Alternatives(node, claim.Node) && !ours.IsZero() && verdict.KeepsHostName(h, ours, o.HostName(ours)) {
		return nil
	}
	if !claim.Holds(ours, o.system(ctx, claim.Node)) {
		return nil
	}
	return claim
}

func (o *Owners) system(ctx context.Context, node string) storepath.Path {
	if known := o.Systems[node]; !known.IsZero() {
		return known
	}
	return o.Evaluate(ctx, node)
}

// claimed refuses a host that is another node's machine, unless the map says which machine the node means.
func (s *Session) claimed(ctx context.Context, h host.Host) error {
	if s.rules.Owners == nil || !s.Unproven() || s.Here() || s.Node.Expect.HostName != "" {
		return nil
	}
	claim := s.rules.Owners.claim(ctx, s.Node.Name, h)
	if claim == nil {
		return nil
	}
	s.machines.withdraw(s.Node.Name)
	return &cause.Failure{Class: cause.OtherMachine, Text: claim.Reason, Cause: cause.Cause{Kind: cause.OthersMachine, Subject: claim.Node}}
}
