package danger

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// imageNames are the host names of installers and cloud images. Most of the latter declare none, and take the provider's.
var imageNames = []string{"nixos", "localhost", "installer", "*-installer", "nixos-iso", "nixos-live", "nixos-kexec"}

// ownName is the host name that a system declares for one machine; empty if it has none.
func (s System) ownName() string {
	if name := strings.ToLower(strings.TrimSpace(s.Files[hostname])); !system.MatchesAny(imageNames, name) {
		return name
	}
	return ""
}

// Renames reports whether the two systems are made for machines with different names. Only then does IsStranger matter.
func (c *Change) Renames() bool {
	was, is := c.Old.ownName(), c.New.ownName()
	return was != "" && is != "" && was != is
}

func takesAnotherName(c *Change) []finding {
	was, is := strings.TrimSpace(c.Old.Files[hostname]), strings.TrimSpace(c.New.Files[hostname])
	// Variants of a node, such as staging-web or web.example.org beside web, may share its host name.
	words := strings.NewReplacer(".", "-", "_", "-")
	isOwn := strings.Contains(words.Replace("-"+c.Node+"-"), words.Replace("-"+is+"-"))
	other := slices.IndexFunc(c.Nodes, func(node string) bool { return node == is || strings.HasPrefix(node, is+".") })
	switch {
	case is == "" || is == was || c.Rollback:
	case other >= 0 && !isOwn:
		return found(fmt.Sprintf("the system has the host name %s, so it may be the system of node %s", is, c.Nodes[other]), "")
	case c.IsStranger && c.Renames():
		return foundAbout(was, fmt.Sprintf("this may be the wrong machine: it is called %q and was never deployed as %s", was, c.Node), "Check the node's address.")
	}
	return nil
}
