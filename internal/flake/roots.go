package flake

import (
	"context"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// KeepInputs protects what is needed to build some nodes from the garbage collector, for as long as link exists: their
// derivations, and the files that their steps refer to. It builds nothing.
func (b Builder) KeepInputs(ctx context.Context, link string, nodes []nodemap.Node) error {
	var paths []string
	for _, n := range nodes {
		paths = append(paths, system{Needs: n.Needs}.stored()...)
		for _, need := range n.Payload() {
			if !need.DrvPath.IsZero() { // a bare store path may be only in a cache or on a build host
				paths = append(paths, need.DrvPath.String())
			}
		}
	}
	if len(paths) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, linkLimit, fmt.Errorf("no answer within %v", linkLimit))
	defer cancel()
	// nix-store would build a derivation before it makes a root. So the root is a new derivation that refers to them all.
	holder := `derivation { name = "deploy-ssh-inputs"; system = "none"; builder = "none"; inputs = map builtins.storePath ` + nixList(paths) + "; }"
	_, err := b.Runner.Run(ctx, child.Command{
		Name: "nix-instantiate", Subject: "nix-instantiate --add-root", Stdin: strings.NewReader(holder),
		Args: append(b.withOptions("--add-root", link, "--indirect"), "--option", "pure-eval", "false", "--option", "restrict-eval", "false", "-"),
	})
	return err
}
