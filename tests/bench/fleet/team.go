package main

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// lengthenHistory repeats a host's history until it has 100 lines, which is what a host keeps when it cuts that file.
const lengthenHistory = `file=/nix/var/deploy-ssh-history; yes "$(cat $file)" | head -n 100 >$file.new && mv $file.new $file`

// measureTeam plays a team's day: two commits are deployed, somebody looks into an incident, and the fleet returns to the first commit.
// Both deploys take a quarter of the hosts at once, and only the second has a limit of replicas, so their difference is its cost.
func (b *bench) measureTeam(ctx context.Context) error {
	width := max(b.hosts/4, 1)
	deploy := fmt.Sprintf("deploy-ssh apply --json %s -p %d .#team --all", b.options, width)
	if _, err := b.once(ctx, fmt.Sprintf("deploy-ssh --json -p %d .#first", b.parallel), b.hosts, "unchanged", often); err != nil {
		return err
	}
	for i, c := range []struct{ name, command string }{
		{fmt.Sprintf("deploy with -p %d", width), deploy},
		{fmt.Sprintf("deploy with maxUnavailable = %d", width), fmt.Sprintf("%s --max-unavailable web=%d", deploy, width)},
	} {
		if err := b.commit(ctx, fmt.Sprintf("version%d", i)); err != nil {
			return err
		}
		if err := b.repeat(ctx, c.name, c.command, 1, b.hosts, "switched"); err != nil {
			return err
		}
	}

	const history = "deploy-ssh history --hosts --json .#team"
	for _, c := range []struct{ name, command string }{
		{"history --hosts", history},
		{"facts package", "deploy-ssh facts package --json .#team"},
		{"freeze", "deploy-ssh freeze --json .#team --all --reason incident"},
	} {
		if err := b.repeat(ctx, c.name, c.command, b.rounds, 0, ""); err != nil {
			return err
		}
	}
	rollback := fmt.Sprintf("deploy-ssh rollback --json %s -p %d .#team --all --to HEAD~1 --yes", b.options, width)
	if err := b.repeat(ctx, fmt.Sprintf("rollback to a commit with -p %d", width), rollback, 1, b.hosts, "switched"); err != nil {
		return err
	}

	for _, h := range b.rig.Targets {
		if _, err := h.Sh(ctx, lengthenHistory); err != nil {
			return err
		}
	}
	return b.repeat(ctx, "history --hosts with 100 lines on each host", history, b.rounds, 0, "")
}

// commit gives the systems of the attribute team a new name, and commits the flake.
func (b *bench) commit(ctx context.Context, name string) error {
	const script = `echo "\"$1\"" >version.nix && git init -q && git add -A && git -c user.name=bench -c user.email=bench@example.org commit -qm "$1"`
	out, err := b.rig.Deployer.Run(ctx, rig.Cmd{Args: []string{"sh", "-c", script, "commit", name}, Dir: rigworld.Flake})
	if err == nil && out.Code != 0 {
		return fmt.Errorf("committing the flake: %s", out.Stderr)
	}
	return err
}

// repeat runs a command as [bench.once] does, and prints the medians.
func (b *bench) repeat(ctx context.Context, name, command string, rounds, nodes int, verdict string) error {
	var samples []sample
	for range rounds {
		s, err := b.once(ctx, command, nodes, verdict, 5*often)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		samples = append(samples, s)
	}
	medians(samples).print(name)
	return nil
}
