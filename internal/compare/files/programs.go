package files

import (
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// This file compares sets of installed packages: environment.systemPackages, a user's packages, and home.packages. Each is a
// folder with thousands of links into these packages (pkgs.buildEnv).

// documentation returns the subfolders that have most links of such a set. Listing them after each update would take longer
// than all the rest, and they only repeat what the list of packages says.
func (r *reader) documentation(root string) []string {
	if !slices.Contains([]string{"system-path", "user-environment", "home-manager-path"}, r.nameOf(root)) {
		return nil
	}
	return lists.Map([]string{"man", "doc", "info", "locale", "icons"}, func(name string) string { return root + "/share/" + name })
}

// addPrograms queues the folders that are in the PATH.
func (c *comparison) addPrograms(p *pair) {
	bin := c.entryOf(p, "bin")
	bin.role = binRole
	c.add(p, bin)
}

// compareEnvironments queues the programs and the generated files. For other links it only says which packages come and go.
func (c *comparison) compareEnvironments(p *pair) {
	c.addPrograms(p)
	var names, providers, versions, withPrograms [2][]string
	// linkBytes is the part of each size that is not the content of a generated file.
	linkBytes := [2]int64{c.size(p.was.path), c.size(p.is.path)}
	for i, n := range []node{p.was, p.is} {
		seen := map[string]bool{}
		c.below(n.path, func(e Entry) {
			name := strings.TrimPrefix(e.Path, n.path+"/")
			root := c.root(e.Link)
			if root != "" && !seen[root] {
				seen[root] = true
				providers[i] = append(providers[i], providerName(root))
				versions[i] = append(versions[i], c.nameOf(root))
			}
			linkBytes[i] -= (e.Size + 7) &^ 7 // as a Nix archive pads it
			switch {
			case name == "bin" || path.Dir(name) == "bin":
				withPrograms[i] = append(withPrograms[i], providerName(root))
			case root == "" || c.ownPath[root]:
				names[i] = append(names[i], name)
			}
		})
	}
	for i, state := range []State{Removed, Added} {
		for _, name := range lists.Union(lists.Without(lists.Without(providers[i], providers[1-i]), withPrograms[i])) {
			c.items = append(c.items, scopedItem{p.item(Installed, name, state), p.scope})
		}
	}
	sizesKnown := c.size(p.was.path) > 0 && c.size(p.is.path) > 0
	if sizesKnown && linkBytes[0] != linkBytes[1] && slices.Equal(lists.Union(versions[0], nil), lists.Union(versions[1])) && len(c.updated) == 0 {
		c.newChange(p).addNote("links to other files of the installed packages")
	}
	for _, name := range lists.Union(names[0], names[1]) {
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
