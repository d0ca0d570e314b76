package session

import (
	"cmp"
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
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
	if s.rules.Owners == nil || s.Proven() {
		return nil
	}
	claim := s.rules.Owners.claim(ctx, s.Node.Name, h)
	if claim == nil {
		return nil
	}
	s.machines.withdraw(s.Node.Name)
	return othersMachine(claim)
}

func othersMachine(claim *verdict.Claim) *cause.Failure {
	return &cause.Failure{Class: cause.OtherMachine, Text: message.Of(claim.Reason), Cause: cause.Cause{Kind: cause.OthersMachine, Subject: claim.Node}}
}

// Proven reports whether a host that has passed the probe is the node's by the map alone: by a pin, by `expect`, or
// because it is this machine.
func (s *Session) Proven() bool { return !s.Unproven() || s.Here() || s.Node.Expect.HostName != "" }

// Replaces reports whether the operator has given this host, which was another node's, to the session's node.
func (s *Session) Replaces(h host.Host) bool {
	owners := cmp.Or(s.rules.Owners, &Owners{})
	claim := verdict.ClaimOn(h, s.Node.Name, owners.Systems)
	return claim != nil && slices.Contains(owners.Replaced, claim.Node)
}

// notANode is no node's name, and unlike "" it doesn't match a system without a deploy record.
const notANode = "@"

// Vouch says why a host must not get the flake, which happens before the node's system is known; nil if it may. Unless
// unknownToo is set, the host has to show that it is the node's: the usual check also compares the evaluated systems.
// An empty node stands for a build host that should be no node's machine.
func (o *Owners) Vouch(ctx context.Context, node string, h host.Host, unknownToo bool) *cause.Failure {
	if node == "" {
		claim := verdict.ClaimOn(h, notANode, o.Systems)
		if claim == nil {
			return nil
		}
		text := "the flake was not sent, because " + claim.Reason + "; if that is the machine you mean, name " + claim.Node + " as the build host"
		return &cause.Failure{Class: cause.OtherMachine, Text: message.Of(text)}
	}
	if claim := o.claim(ctx, node, h); claim != nil {
		return othersMachine(claim)
	}
	// A claim that doesn't stand was weighed with the systems, or the operator has given the machine away.
	if unknownToo || verdict.Recognisable(h, node, o.Systems) || verdict.ClaimOn(h, node, o.Systems) != nil {
		return nil
	}
	return &cause.Failure{
		Class: cause.Forbidden, Cause: cause.Cause{Kind: cause.UnknownMachine},
		Text: message.Of("the flake was not sent, because nothing shows that this is the right machine: its host name is " + host.PlainName(h.HostName) +
			", and it has no NixOS system that was deployed as this node"),
	}
}
