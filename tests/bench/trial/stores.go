package trial

import (
	"context"
	"errors"
	"io"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Host names the host that gets the copies.
const Host = "web1"

// Stage is the rig that [Copy] needs, with hosts of a Debian release.
func Stage(suite string) stage.Stage {
	return stage.Stage{Suite: suite, Targets: []rig.Target{rigworld.Target(Host, 22)}, Flake: flakeText, First: "first", Before: inMemory}
}

const flakeText = `{ outputs = { self }: {
  first = (import ./toplevels { }).mkToplevel { name = "first"; };
  pushed = [ { name = "web1"; host = "127.0.0.1"; toplevel = builtins.readFile ./pushed; } ];
}; }
`

// inMemory has the host's store in memory: deleting what the last copy brought would slow the
// next one down on a disk (ext4 passes over inodes that were just freed, one by one).
func inMemory(ctx context.Context, r *rig.Rig) error {
	_, err := r.Host(Host).Sh(ctx, "mkdir /nix.new && mount -t tmpfs -o size=4g tmpfs /nix.new && cp -a /nix/. /nix.new/ && mount --bind /nix.new /nix")
	if err != nil {
		return err
	}
	return r.Host(Host).Install(ctx, "zstd") // as every NixOS has it
}

// Transplant brings a closure into the host's store around the network.
func Transplant(ctx context.Context, r *rig.Rig, toplevel string) error {
	reader, writer := io.Pipe()
	go func() {
		_, err := r.Deployer.Run(ctx, rig.Cmd{Args: []string{"sh", "-c", "nix-store --export $(nix-store -qR " + toplevel + ")"}, Stdout: writer})
		writer.CloseWithError(err)
	}()
	defer reader.Close()
	in, err := r.Host(Host).Run(ctx, rig.Cmd{Args: []string{"sh", "-c", "nix-store --import >/dev/null"}, Stdin: reader})
	if err == nil && in.Code != 0 {
		err = errors.New(in.Stderr)
	}
	return err
}
