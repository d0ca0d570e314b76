// Package bulk makes large closures on a rig's deployer: real programs, libraries and texts, in many
// store paths that refer to each other. They come from its own files or from Debian's packages.
package bulk

import (
	"context"
	"embed"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

//go:embed *.nix *.pl
var sources embed.FS

// Spec describes a closure.
type Spec struct {
	// Name makes the paths of a closure differ from those of others.
	Name string
	// Paths is how many it has beside its toplevel.
	Paths int
	// MiB is how large they are together.
	MiB int
	// Changed makes one path in a hundred another one than without it.
	Changed bool
}

// dir is where a deployer has the expressions.
const dir = "/root/bulk"

// Build makes the closure in the deployer's store, kept from its garbage collector,
// and returns its toplevel, which can be pushed and not switched to.
func Build(ctx context.Context, deployer *rig.Host, s Spec) (string, error) {
	if err := deployer.CopyTree(ctx, sources, dir); err != nil {
		return "", err
	}
	out, err := deployer.Sh(ctx, fmt.Sprintf("cd %s && nix-build --quiet bulk.nix -o result-%s --argstr name %[2]s --arg paths %d --arg size %d --arg changed %t",
		dir, s.Name, s.Paths, s.MiB<<20, s.Changed))
	return strings.TrimSpace(out), err
}
