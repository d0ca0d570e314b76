package danger

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rule for a system with an older nixpkgs.

func downgrades(c *Change) []finding {
	was, is := system.NixpkgsIn(c.Old.Files), system.NixpkgsIn(c.New.Files)
	if c.Rollback || !is.IsOlderThan(was) {
		return nil
	}
	return []finding{{
		subject: was.String(),
		text:    fmt.Sprintf("nixpkgs would be downgraded from %s to %s, and older programs may not read what newer ones have written", was, is),
		advice:  "Unless you are reverting an update on purpose, your flake.lock is out of date: run `git pull` or `nix flake update`.",
		unsure:  !c.MayBeOutdated,
	}}
}
