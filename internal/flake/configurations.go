package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// mapFields are written beside a map's nodes, so a misspelled one looks like a node.
var mapFields = []string{"defaults", "rollout", "recipients"}

// unresolved returns the findings without those about a node that gets the flake's configuration of its own name as its
// system. The expression that reads a map can't see the flake's other outputs. The error is a [*MapError].
func (s *Session) unresolved(ctx context.Context, findings []finding) (left []finding, _ error) {
	if withoutSystem(findings) == nil || !strings.Contains(s.request.Ref, "#") {
		return findings, nil
	}
	names, err := s.NamesIn(ctx, nodemap.Configurations)
	for _, f := range findings {
		if slices.Contains(names, f.Configuration) {
			continue
		}
		if f.Configuration != "" {
			hint := cmp.Or(nearest.Hint(f.Configuration, names), nearest.Hint(f.Configuration, mapFields),
				"; add that configuration, or set `toplevel` to a NixOS configuration, a derivation or a store path")
			f.Text = fmt.Sprintf("the node has no `toplevel`, and the flake has no %s.%s%s", nodemap.Configurations, f.Configuration, hint)
		}
		left = append(left, f)
	}
	return left, err
}

// problemsOf returns what is wrong with a map.
func (s *Session) problemsOf(ctx context.Context, doc document) (problems []settings.Problem, err error) {
	if doc.Theirs.Tool == "" {
		doc.Problems, err = s.unresolved(ctx, doc.Problems)
	}
	problems = slices.Clone(doc.invalid)
	for _, f := range doc.Problems {
		problems = append(problems, f.of(doc.ref))
	}
	return problems, err
}

// HostNamesIn returns networking.hostName of some configurations in one of the flake's outputs; "" where there is none.
func (s *Session) HostNamesIn(ctx context.Context, output string, names []string) (hostNames map[string]string, err error) {
	if len(names) == 0 {
		return nil, nil
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	const function = `all: builtins.listToAttrs (map (name: { inherit name; value = all.${name}.config.networking.hostName or null; }) %s)`
	answer, err := s.apply(ctx, output, fmt.Sprintf(function, nixList(names)))
	if err == nil {
		err = json.Unmarshal(answer, &hostNames)
	}
	return hostNames, err
}

// OtherSource says where the systems of the selected nodes come from if the flake has another source for them.
func (s *Session) OtherSource(ctx context.Context) (notes []string) {
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	if s.choice.Map == nodemap.Attribute && s.choice.Unused != "" {
		return append(notes, fmt.Sprintf("the systems come from %s, not from %s#%s", s.Map.Ref, flake, s.choice.Unused))
	}
	names, _ := s.NamesIn(ctx, nodemap.Configurations) // the map may not need them, so they needn't evaluate
	var both []string
	for _, n := range s.Map.Nodes {
		if n.Selected && n.Theirs != nil && !n.NoSystem && slices.Contains(names, n.Name) && !slices.Contains(s.request.Given, n.Name) {
			both = append(both, n.Name)
		}
	}
	if both == nil {
		return nil
	}
	return append(notes, fmt.Sprintf("%s: the system comes from %s; %s has one too", lists.Some(both, 5, 3), s.Map.ToolRef, nodemap.Configurations))
}

// withoutSystem names the nodes that take their systems from the flake's configurations.
func withoutSystem(findings []finding) (names []string) {
	for _, f := range findings {
		if f.Configuration != "" {
			names = append(names, f.Configuration)
		}
	}
	return names
}

// askConfigurations evaluates the default systems of the nodes that have none in the map.
func (s *systems) askConfigurations(ctx context.Context) error {
	left, err := s.unresolved(ctx, s.withoutSystem)
	if err != nil {
		return err
	}
	for _, f := range left {
		s.wrong(s.places[f.Configuration], f.of(s.request.Ref))
		s.progress(f.Configuration)
	}
	names := lists.Without(withoutSystem(s.withoutSystem), withoutSystem(left))
	s.withoutSystem = nil
	s.request.byConfiguration = true
	defer func() { s.request.byConfiguration = false }()
	return s.askIn(ctx, nodemap.Configurations, names)
}
