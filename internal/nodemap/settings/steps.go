package settings

import (
	"cmp"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	layering "github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// placed is a step, and where the map has it.
type placed struct {
	nodemap.Step
	place string
}

func placedIn(place string, steps []nodemap.Step) []placed {
	all := make([]placed, len(steps))
	for i, step := range steps {
		all[i] = placed{step, place + schema.Index(i)}
	}
	return all
}

// combine gives a node the steps, facts and secrets of all nodes and of its modules, beside its own ones.
//
// Around the activation, steps are like brackets: what comes first before it comes last after it. So these groups are
// in this order in `before`, and in the reverse order in `after`: the shared modules, the shared steps, the node's
// modules, the node's steps, and those of the entry that extends it. Steps within a group keep their order.
func (c *stepChecks) combine(shared nodemap.Steps, node *nodemap.Node) {
	defaults, own := c.defaults+" defaults", c.source+" "+schema.Location([]string{"nodes", node.Name})
	entry, inEntry := cmp.Or(node.Extension, &nodemap.Node{}), c.defaults+" "+schema.Location([]string{"nodes", node.Name})
	places := []string{defaults, own, inEntry}
	node.Facts = named(node, "facts", places, shared.Facts, node.Facts, entry.Facts)
	node.Secrets = named(node, "secrets", places, shared.Secrets, node.Secrets, layering.Secrets(*node))

	var before, after [4][]placed
	node.Modules = slices.Clone(node.Modules)
	for i, m := range node.Modules {
		place, group := c.source+" "+m.Place, 2
		if m.Shared {
			group = 0
		}
		if m.Shared || slices.ContainsFunc(entry.Modules, func(other nodemap.Module) bool { return other.Place == m.Place }) {
			place = c.defaults + " " + m.Place
		}
		node.Origins["modules."+m.Name] = place
		before[group] = append(before[group], c.ofModule(m, place+".before", m.Before)...)
		after[group] = slices.Concat(c.ofModule(m, place+".after", m.After), after[group])
		c.addParts(m, place, node)
		node.Modules[i] = nodemap.Module{Name: m.Name, Version: m.Version, Config: m.Config}
	}
	outer, inner := replace(placedIn(own+".before", node.Before), placedIn(inEntry+".before", entry.Before))
	before[1], before[3] = replace(placedIn(defaults+".before", shared.Before), slices.Concat(outer, inner))
	outer, inner = replace(placedIn(own+".after", node.After), placedIn(inEntry+".after", entry.After))
	after[1], after[3] = replace(placedIn(defaults+".after", shared.After), slices.Concat(inner, outer))
	node.Before = steps(node, "before", slices.Concat(before[0], before[1], before[2], before[3]))
	node.After = steps(node, "after", slices.Concat(after[3], after[2], after[1], after[0]))
	outer, inner = replace(placedIn(own+".duringReboot", node.DuringReboot), placedIn(inEntry+".duringReboot", entry.DuringReboot))
	common, rest := replace(placedIn(defaults+".duringReboot", shared.DuringReboot), slices.Concat(outer, inner))
	node.DuringReboot = steps(node, "duringReboot", slices.Concat(common, rest))
	for i := range node.DuringReboot {
		node.DuringReboot[i].On = "deployer"
	}

	// A step that the node replaces may need what doesn't build for it.
	node.Needs = slices.Concat(shared.Needs, node.Needs)
	node.Needs = lists.Distinct(node.HostNeeds(), node.DeployerNeeds())
}

// named combines the layers of a part of a node, of which later ones win. It notes the place of each entry's layer as its origin.
func named[T any](node *nodemap.Node, part string, places []string, shared, own, extension map[string]T) map[string]T {
	all := maps.Clone(own) // nil and empty have different fingerprints
	for i, layer := range []map[string]T{shared, own, extension} {
		for name, value := range layer {
			if all == nil {
				all = map[string]T{}
			}
			all[name], node.Origins[part+"."+name] = value, places[i]+"."+part
		}
	}
	return all
}

// replace returns the shared steps, in which a node's own one takes the place of one with the same
// name, and the node's other steps.
func replace(shared, own []placed) (all, rest []placed) {
	all, rest = slices.Clone(shared), slices.Clone(own)
	for i, step := range all {
		if j := slices.IndexFunc(rest, func(other placed) bool { return other.Name == step.Name }); j >= 0 {
			all[i] = rest[j]
			rest = slices.Delete(rest, j, j+1)
		}
	}
	return all, rest
}

// steps returns the steps of a part of a node, and notes their origins there.
func steps(node *nodemap.Node, part string, all []placed) []nodemap.Step {
	var bare []nodemap.Step
	for i, step := range all {
		bare = append(bare, step.Step)
		node.Origins[part+schema.Index(i)] = step.place
	}
	return bare
}
