package settings

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// ofModule returns steps of a module, whose names begin with its name.
func (c *stepChecks) ofModule(m nodemap.Module, place string, steps []nodemap.Step) []placed {
	all := placedIn(place, steps)
	for i := range all {
		all[i].Name, all[i].Module = m.Name+": "+all[i].Name, m.Name
	}
	return all
}

// addParts adds the facts and secrets of a module at a place of the map to the node, and checks its configuration.
func (c *stepChecks) addParts(m nodemap.Module, place string, node *nodemap.Node) {
	facts, secrets := m.Facts, maps.Clone(m.Secrets)
	for name, secret := range secrets {
		secret.Module = m.Name
		secrets[name] = secret
	}
	node.Facts = addNamed(c, node, "facts", place, node.Facts, facts)
	node.Secrets = addNamed(c, node, "secrets", place, node.Secrets, secrets)

	if m.Fields == nil {
		return
	}
	at := strings.TrimPrefix(place, c.source+" ")
	wanted, known := c.configurations[string(m.Fields)]
	if !known {
		var err error
		wanted, err = schema.CompileConfiguration(m.Fields)
		c.addError(at, err)
		c.configurations[string(m.Fields)] = wanted
	}
	if wanted == nil {
		return
	}
	problems, err := wanted.Check(m.Config)
	c.addError(at, err)
	for _, p := range problems {
		c.add(at+"."+schema.Location(p.Path), "%s", p.Text)
	}
}

// addNamed adds the entries of a module to those that the node has already. Each has its own name.
func addNamed[T any](c *stepChecks, node *nodemap.Node, part, place string, all, more map[string]T) map[string]T {
	if len(more) == 0 {
		return all
	}
	all = maps.Clone(all)
	if all == nil {
		all = map[string]T{}
	}
	for _, name := range slices.Sorted(maps.Keys(more)) {
		at := schema.Location([]string{name})
		if _, taken := all[name]; taken {
			c.add(strings.TrimPrefix(place, c.source+" ")+"."+part+"."+at, "the name is taken by %s.%s; rename one of them", c.path(*node, part+"."+name), at)
			continue
		}
		all[name] = more[name]
		node.Origins[part+"."+name] = place + "." + part
	}
	return all
}
