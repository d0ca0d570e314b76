package flake

import (
	"context"
	"errors"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// readImplied makes a map of a flake's configurations. Beside NixOS hosts, a Mac is a node only for a run that names it:
// it is mostly the laptop that somebody works on, and few Linux machines can build its system. No other run reads
// darwinConfigurations, so a mistake there is in nobody's way.
func (s *Session) readImplied(ctx context.Context, flake string) (document, error) {
	s.Map.Implied = true
	hosts, err := s.readUnselected(ctx, flake, nodemap.Configurations)
	if lacks(err, nodemap.Configurations) {
		if hosts, err = s.readUnselected(ctx, flake, nodemap.Macs); err == nil {
			return hosts.chosen(s.request, nil)
		}
	}
	if lacks(err, nodemap.Macs) {
		err = &MapError{Ref: flake + "#" + nodemap.Attribute, Cause: ErrNoNodes}
	}
	if err != nil {
		return hosts, err
	}
	r := s.request
	alone, wrong := hosts.chosen(r, nil)
	if wrong == nil && !r.Listing && !slices.ContainsFunc(r.Mentioned, func(name string) bool { return !hosts.has(name) }) {
		return alone, nil
	}
	macs, err := s.readUnselected(ctx, flake, nodemap.Macs)
	s.about(flake, nodemap.Configurations)
	switch {
	case lacks(err, nodemap.Macs), err != nil && wrong == nil:
		return alone, wrong
	case err != nil:
		return alone, errors.Join(wrong, err)
	}
	for _, n := range macs.Nodes {
		if n.Manual = true; !hosts.has(n.Name) {
			hosts.Nodes = append(hosts.Nodes, n)
			s.apart, s.apartIn = append(s.apart, n.Name), nodemap.Macs
		}
	}
	r.ForChange = !r.Listing
	return hosts.chosen(r, nil)
}

// readUnselected reads and checks an output without the request's selection.
func (s *Session) readUnselected(ctx context.Context, flake, attribute string) (document, error) {
	doc, err := s.readOutput(ctx, flake, attribute)
	if err != nil {
		return doc, err
	}
	return s.complete(ctx, doc, Request{Ref: doc.ref, ForChange: s.request.ForChange})
}

// about turns the session to another attribute of the flake.
func (s *Session) about(flake, attribute string) {
	s.request.Ref = flake + "#" + attribute
	if s.answers != nil {
		s.answers.About(attribute)
	}
}
