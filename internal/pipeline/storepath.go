package pipeline

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// givenSystem is the system that --store-path names for a node.
type givenSystem struct {
	node string
	path storepath.Path
}

// givenSystems reads the --store-path flags and checks that the store has the paths.
func givenSystems(ctx context.Context, d Deployer, items []string) ([]givenSystem, error) {
	all, err := parseGiven(items, d.Dir)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	paths := lists.Map(all, func(g givenSystem) string { return g.path.String() })
	invalid, err := closure.Invalid(ctx, d.Local(), paths)
	if err != nil {
		return nil, err
	}
	var problems []settings.Problem
	for _, g := range all {
		if slices.Contains(invalid, g.path.String()) {
			problems = append(problems, settings.Problem{Source: "--store-path " + g.node + "=" + g.path.String(),
				Text: "this machine's store does not have it; build it here, or fetch it from a cache: nix-store --realise " + g.path.String()})
		}
	}
	return all, settings.Err(problems)
}

// parseGiven reads NAME=PATH items. A PATH outside the store may be a link into it, such as
// nix build makes. The error has all problems, in their order.
func parseGiven(items []string, dir string) ([]givenSystem, error) {
	var all []givenSystem
	var problems []settings.Problem
	for _, item := range items {
		g, err := parseOneGiven(item, dir)
		if err == nil && slices.ContainsFunc(all, func(other givenSystem) bool { return other.node == g.node }) {
			err = fmt.Errorf("the node %s already has a system; name each node once", g.node)
		}
		if err != nil {
			problems = append(problems, settings.Problem{Source: "--store-path " + item, Text: err.Error()})
			continue
		}
		all = append(all, g)
	}
	if len(problems) > 0 {
		return nil, UsageError{settings.Err(problems)}
	}
	return all, nil
}

func parseOneGiven(item, dir string) (givenSystem, error) {
	name, path, _ := strings.Cut(item, "=")
	switch {
	case name == "" || path == "":
		return givenSystem{}, fmt.Errorf("write a node's name and a store path, as NAME=%s/…", storepath.Dir)
	case !schema.Matches("name", name):
		return givenSystem{}, fmt.Errorf("the node %sexpected %s", schema.Shown("name", name), schema.Description("name"))
	}
	if !strings.HasPrefix(path, storepath.Dir+"/") {
		target, err := filepath.EvalSymlinks(Deployer{Dir: dir}.Path(path))
		if err != nil {
			return givenSystem{}, fmt.Errorf("it is neither a store path nor a link to one: %w", err)
		}
		path = target
	}
	path = strings.TrimRight(path, "/")
	system, err := storepath.Parse(path)
	switch {
	case err != nil || filepath.Dir(path) != storepath.Dir:
		return givenSystem{}, fmt.Errorf("%s is not a store path; expected the path of a whole system, %s/HASH-nixos-system-…", path, storepath.Dir)
	case strings.HasSuffix(path, ".drv"):
		return givenSystem{}, fmt.Errorf("%s is a derivation, not a system; build it first, and pass the path that this prints: nix-store --realise %[1]s", path)
	}
	return givenSystem{name, system}, nil
}

// useGivenSystems gives the nodes of a flake's map the systems of --store-path.
func useGivenSystems(m nodemap.Map, all []givenSystem) error {
	var problems []settings.Problem
	for _, g := range all {
		i := slices.IndexFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == g.node })
		if i < 0 {
			problems = append(problems, unknownGiven(g, m.Ref, names(m.Nodes)))
			continue
		}
		if n := m.Nodes[i]; n.Selected && n.NoSystem {
			problems = append(problems, settings.Problem{Source: "--store-path " + g.node, Text: "it names a NixOS system, but this run deploys only profiles to the node: " + strings.Join(n.SelectedParts(), ", ")})
		} else if n.Selected {
			m.Nodes[i].Toplevel, m.Nodes[i].DrvPath, m.Nodes[i].System = g.path, storepath.Path{}, ""
		}
	}
	return settings.Err(problems)
}

// unusedSystems returns a note about systems for nodes that are not selected. Whoever confused two
// nodes would not notice otherwise.
func unusedSystems(m nodemap.Map, all []givenSystem) []string {
	var left []string
	for _, g := range all {
		if slices.ContainsFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == g.node && !n.Selected }) {
			left = append(left, g.node)
		}
	}
	if len(left) == 0 {
		return nil
	}
	return []string{"--store-path names systems for nodes that are not selected: " + report.Some(left)}
}

func unknownGiven(g givenSystem, source string, known []string) settings.Problem {
	return settings.Problem{Source: "--store-path " + g.node, Text: fmt.Sprintf("%s has no such node%s", source, nearest.Hint(g.node, known))}
}

// mapWithoutFlake is the node map of the environment, or one with just the node of --target-host.
func (p *Pipeline) mapWithoutFlake(r flake.Request, systems []givenSystem) (nodemap.Map, error) {
	if p.Source.OnlyNode == "" {
		return environmentMap(p.env, systems, r.Include, r.Exclude)
	}
	return nodemap.Map{Ref: "--target-host", Ordered: true, Nodes: []nodemap.Node{{Name: p.Source.OnlyNode, Selected: true, Named: true}}}, nil
}

// environmentMap is the node map of a run without a flake: the nodes of the environment's map. Those
// with a system come first, in the order of the flags.
func environmentMap(env settings.Environment, all []givenSystem, include, exclude []nodemap.Selector) (nodemap.Map, error) {
	m := nodemap.Map{Ref: settings.KeyNodes, Ordered: true}
	known := env.Names()
	var problems []settings.Problem
	systems := map[string]storepath.Path{}
	for _, g := range all {
		systems[g.node] = g.path
		if !slices.Contains(known, g.node) {
			problems = append(problems, unknownGiven(g, settings.KeyNodes, known))
			continue
		}
		m.Nodes = append(m.Nodes, nodemap.Node{Name: g.node})
	}
	for _, name := range known {
		if systems[name].IsZero() {
			m.Nodes = append(m.Nodes, nodemap.Node{Name: name})
		}
	}
	for _, s := range slices.Concat(include, exclude) {
		if !slices.ContainsFunc(known, func(name string) bool { return s.Matches(name, nil) }) {
			problems = append(problems, settings.Problem{Source: settings.KeyNodes,
				Text: fmt.Sprintf("%q selects no node%s", s, nearest.Hint(s.String(), known))})
		}
	}
	selected := false
	for i, n := range m.Nodes {
		matches := func(s nodemap.Selector) bool { return s.Matches(n.Name, nil) }
		wanted := !systems[n.Name].IsZero()
		if include != nil {
			wanted = slices.ContainsFunc(include, matches)
		}
		if !wanted || slices.ContainsFunc(exclude, matches) {
			continue
		}
		selected = true
		m.Nodes[i].Selected, m.Nodes[i].Toplevel = true, systems[n.Name]
		if m.Nodes[i].Toplevel.IsZero() {
			problems = append(problems, settings.Problem{Source: "node " + n.Name,
				Text: fmt.Sprintf("it has no system, and there is no flake to take one from; pass one with --store-path %s=PATH", n.Name)})
		}
	}
	if !selected && len(problems) == 0 {
		problems = append(problems, settings.Problem{Source: settings.KeyNodes, Text: "the selection leaves no node"})
	}
	return m, settings.Err(problems)
}
