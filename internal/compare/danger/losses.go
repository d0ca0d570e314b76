package danger

import (
	"fmt"
	"path"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rule for a container that would no longer keep what it writes.

func losesPlace(c *Change) (all []finding) {
	for _, loss := range c.losses() {
		isSingleFile := slices.Contains(c.Host.Kinds[loss.Folder], isFile) && !matchesAny(databaseNames, path.Base(loss.Folder))
		if c.Host.hasFiles(loss.Folder) == no || isSingleFile {
			continue
		}
		f := lossFinding(loss)
		f.unsure = !loss.Certain || c.undoesLoss(loss)
		all = append(all, f)
	}
	return all
}

func lossFinding(loss system.Loss) finding {
	if loss.Volume != "" {
		return finding{
			subject: loss.Folder, recipe: containerRecipe,
			text:   fmt.Sprintf("%s would no longer have %s at %s, and what it writes there would be gone at each restart", loss.Service.Title(), loss.Folder, loss.Volume),
			advice: "Give the container a volume at " + loss.Volume + ".",
		}
	}
	return finding{
		subject: loss.Folder, recipe: containerRecipe,
		text:   fmt.Sprintf("%s would start without its files in %s, and what it writes would be gone at each restart", loss.Service.Title(), loss.Folder),
		advice: "Keep that folder in the container's bindMounts, or do without ephemeral and tmpfs.",
	}
}

const containerRecipe = "keep-a-containers-data"

// undoesLoss reports whether the folder only came with a deploy that has failed.
func (c *Change) undoesLoss(loss system.Loss) bool {
	return c.BeforeFailure != nil && !slices.ContainsFunc(system.Losses(c.BeforeFailure, c.New.System), func(other system.Loss) bool {
		return other.Service.Name == loss.Service.Name && other.Volume == loss.Volume
	})
}
