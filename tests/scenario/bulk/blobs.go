package bulk

import (
	"context"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// Blobs describes a closure of equal-sized paths that a host can all fetch at once.
type Blobs struct {
	Name  string
	Paths int
	// Each path repeats the same Unique random bytes so many Times.
	Unique, Times int
}

// Build is like [Build].
func (b Blobs) Build(ctx context.Context, deployer *rig.Host) (string, error) {
	if err := deployer.CopyTree(ctx, sources, dir); err != nil {
		return "", err
	}
	out, err := deployer.Sh(ctx, fmt.Sprintf("cd %s && nix-build --quiet blobs.nix -o result-%s --argstr name %[2]s --arg paths %d --arg unique %d --arg times %d",
		dir, b.Name, b.Paths, b.Unique, b.Times))
	return strings.TrimSpace(out), err
}
