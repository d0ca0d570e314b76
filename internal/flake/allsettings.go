package flake

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// ReadOtherNodes adds the settings of the nodes that [Evaluator.Open] has skipped, as it does with the unselected ones
// of another tool's map. It returns their names. If one of them doesn't evaluate, the error names it.
func (s *Session) ReadOtherNodes(ctx context.Context) ([]string, error) {
	var skipped []string
	for _, n := range s.Map.Nodes {
		if n.Unread {
			skipped = append(skipped, n.Name)
		}
	}
	if len(skipped) == 0 {
		return nil, nil
	}
	s.dropEarly() // other machines are about to evaluate, so these settings must not wait for our systems
	ctx, cancel := s.limited(ctx)
	defer cancel()
	s.request.AllSettings = true
	doc, err := s.readAnswer(ctx, s.request)
	if err == nil {
		doc, err = s.complete(ctx, doc, s.request)
	}
	if err != nil {
		return nil, s.nameBrokenNode(ctx, skipped, err)
	}
	if err := s.sameFlake(ctx); err != nil {
		return nil, err
	}
	whole := s.Map
	whole.Nodes, whole.Remarks = doc.Nodes, nil
	if err := doc.Theirs.Translate(&whole, s.request.Operator); err != nil {
		return nil, err
	}
	s.Map.Nodes = WithNodes(s.Map.Nodes, whole.Nodes, skipped)
	return skipped, nil
}

// WithNodes returns a copy of nodes in which the named ones are replaced with their namesakes in from.
func WithNodes(nodes, from []nodemap.Node, names []string) []nodemap.Node {
	nodes = slices.Clone(nodes)
	for _, n := range from {
		i := slices.IndexFunc(nodes, func(old nodemap.Node) bool { return old.Name == n.Name })
		if i >= 0 && slices.Contains(names, n.Name) {
			nodes[i] = n
		}
	}
	return nodes
}

// nameBrokenNode finds out which of the nodes has caused an error of Nix, whose message rarely says so.
func (s *Session) nameBrokenNode(ctx context.Context, nodes []string, cause error) error {
	if !errors.As(cause, new(*child.Error)) || stopped(cause) {
		return cause
	}
	read := func(ctx context.Context, names ...string) error {
		_, err := s.eval(ctx, child.Command{}, "--json", "--apply", s.request.reading()+".only "+nixList(names))
		return err
	}
	_, named := inShares(ctx, s.limits(ctx), nodes, func(ctx context.Context, names []string) (none struct{}, _ error) {
		if len(names) > 1 && read(ctx, names...) == nil {
			return none, nil
		}
		for _, name := range names {
			if err := read(ctx, name); err != nil {
				return none, fmt.Errorf("node %s does not evaluate: %s", name, words(err))
			}
		}
		return none, nil
	})
	if named == nil || ctx.Err() != nil {
		return cause
	}
	return named
}
