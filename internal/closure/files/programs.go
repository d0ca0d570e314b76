package files

import (
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
)

// This file compares sets of installed packages: environment.systemPackages, a user's packages, and home.packages. Each is a
// folder with thousands of links into these packages (pkgs.buildEnv).

// addPrograms queues the folders that are in the PATH.
func (c *comparison) addPrograms(p *pair) {
	bin := c.entryOf(p, "bin")
	bin.role = binRole
	c.add(p, bin)
}

// compareEnvironments queues the programs and the generated files. For other links it only says which packages come and go.
func (c *comparison) compareEnvironments(p *pair) {
	c.addPrograms(p)
	var names, providers, withPrograms [2][]string
	for i, n := range []node{p.was, p.is} {
		seen := map[string]bool{}
		c.below(n.path, func(e Entry) {
			name := strings.TrimPrefix(e.Path, n.path+"/")
			root := c.root(e.Link)
			if root != "" && !seen[root] {
				seen[root] = true
				providers[i] = append(providers[i], providerName(root))
			}
			switch {
			case name == "bin" || path.Dir(name) == "bin":
				withPrograms[i] = append(withPrograms[i], providerName(root))
			case root == "" || c.ownPath[root]:
				names[i] = append(names[i], name)
			}
		})
	}
	for i, state := range []State{Removed, Added} {
		for _, name := range union(except(except(providers[i], providers[1-i]), withPrograms[i]), nil) {
			c.items = append(c.items, p.item(Installed, name, state))
		}
	}
	for _, name := range union(names[0], names[1]) {
		entry := c.entryOf(p, name)
		entry.folder = p
		c.addLater(p, entry)
	}
}

func providerName(root string) string {
	name, _ := packages.Split(root)
	return name
}

func (p *pair) item(kind ItemKind, name string, state State) Item {
	item := Item{Kind: kind, Name: name, State: state}
	if p.owner != "" {
		item.Details = []string{"for " + p.owner}
	}
	return item
}
