package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

// generation is a closure on the deployer.
type generation struct {
	toplevel string
	paths    []string
	nar      int64 // bytes of all paths
}

func (b *bench) build(ctx context.Context, number int, packages []bulk.Package) (g generation, err error) {
	if g.toplevel, err = bulk.BuildPackages(ctx, b.rig.Deployer, number, packages); err != nil {
		return g, err
	}
	out, err := b.rig.Deployer.Sh(ctx, "nix path-info --recursive --size "+g.toplevel)
	if err != nil {
		return g, err
	}
	for line := range strings.Lines(out) {
		var path string
		var size int64
		if _, err := fmt.Sscan(line, &path, &size); err != nil {
			return g, fmt.Errorf("reading the size in %q: %w", line, err)
		}
		g.paths, g.nar = append(g.paths, path), g.nar+size
	}
	return g, nil
}

// install makes the packages the generation that the host runs, and gives the host zstd.
func (b *bench) install(ctx context.Context, packages []bulk.Package) error {
	host := b.rig.Host(trial.Host)
	if _, err := host.Sh(ctx, "command -v zstd"); err != nil {
		if err := host.Install(ctx, "zstd"); err != nil {
			return err
		}
	}
	old, err := b.build(ctx, 1, packages)
	if err != nil {
		return err
	}
	if err := trial.Transplant(ctx, b.rig, old.toplevel); err != nil {
		return err
	}
	_, err = host.Sh(ctx, fmt.Sprintf("nix-env --profile /nix/var/nix/profiles/system --set %s && ln -sfn %[1]s /run/current-system", old.toplevel))
	return err
}

// verify has the host hash all that it got.
func (b *bench) verify(ctx context.Context, g generation) error {
	_, err := b.rig.Host(trial.Host).Sh(ctx, "nix-store --verify-path "+strings.Join(g.paths, " "))
	return err
}

// remove takes a generation from the host, and makes Nix forget what it knows about binary caches.
// It fails if a path stays.
func (b *bench) remove(ctx context.Context, g generation) error {
	_, err := b.rig.Host(trial.Host).Sh(ctx, "rm -rf /nix/var/nix/gcroots/deploy-ssh* /nix/var/nix/temproots /root/.cache/nix && nix-store --delete "+strings.Join(g.paths, " "))
	return err
}
