package danger

import (
	"fmt"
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

func replacesStranger(c *Change) []finding {
	if !c.IsStranger || !c.Renames() || c.Rollback || takesAnotherName(c) != nil {
		return nil
	}
	text := fmt.Sprintf("this may be the wrong machine: it is called %q and was never deployed as %s, and the new system is for %q", c.Old.ownName(), c.Node, c.New.ownName())
	return foundAbout(c.Old.ownName(), text, "Check the node's address.")
}
