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

// configurationNames are the names in a flake's nixosConfigurations. A node with neither `toplevel` nor `profiles` gets
// the configuration of its own name. The expression that reads a map can't see the flake's other outputs, so we ask
// for them separately. Nil means that the map isn't in a flake, or that nobody has asked.
type configurationNames struct{ names []string }

func (c *configurationNames) has(name string) bool {
	return c != nil && name != "" && slices.Contains(c.names, name)
}

// mapFields are written beside a map's nodes, so a misspelled one looks like a node.
var mapFields = []string{"defaults", "rollout", "recipients"}

// explain adds to the problem of a node without a system that there is no default for it.
func (c *configurationNames) explain(f finding) problem {
	if c == nil || f.Configuration == "" {
		return f.problem
	}
	hint := cmp.Or(nearest.Hint(f.Configuration, c.names), nearest.Hint(f.Configuration, mapFields),
		"; add that configuration, or set `toplevel` to a NixOS configuration, a derivation or a store path")
	return problem{f.Path, fmt.Sprintf("the node has no `toplevel`, and the flake has no %s.%s%s", nodemap.Configurations, f.Configuration, hint)}
}

// problemsOf returns what is wrong with a map. It looks up the flake's configurations if a node of ours needs one.
func (s *Session) problemsOf(ctx context.Context, doc document) (problems []settings.Problem, err error) {
	var known *configurationNames
	if doc.Theirs.Tool == "" && len(doc.withoutSystem()) > 0 {
		if known, err = s.configurations(ctx); err != nil {
			return nil, err
		}
	}
	problems = slices.Clone(doc.invalid)
	for _, p := range doc.Problems {
		if !known.has(p.Configuration) {
			problems = append(problems, known.explain(p).of(doc.ref))
		}
	}
	return problems, nil
}

// configurations asks for the names of the flake's NixOS configurations. The error is a [*MapError].
func (s *Session) configurations(ctx context.Context) (*configurationNames, error) {
	if !strings.Contains(s.request.Ref, "#") {
		return nil, nil
	}
	names, err := s.NamesIn(ctx, nodemap.Configurations)
	return &configurationNames{names}, err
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
func (doc document) withoutSystem() (names []string) {
	for _, f := range doc.Problems {
		if f.Configuration != "" {
			names = append(names, f.Configuration)
		}
	}
	return names
}

// askConfigurations evaluates the default systems of the nodes that have none in the map.
func (s *systems) askConfigurations(ctx context.Context) error {
	if len(s.withoutSystem) == 0 {
		return nil
	}
	limited, cancel := s.limited(ctx)
	known, err := s.configurations(limited)
	cancel()
	if err != nil {
		return err
	}
	var names []string
	for _, f := range s.withoutSystem {
		if known.has(f.Configuration) {
			names = append(names, f.Configuration)
			continue
		}
		s.wrong(s.places[f.Configuration], known.explain(f).of(s.request.Ref))
		s.progress(f.Configuration)
	}
	s.withoutSystem = nil
	s.request.byConfiguration = true
	defer func() { s.request.byConfiguration = false }()
	return s.askIn(ctx, nodemap.Configurations, names)
}
