package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// swappedAddress is the fault by which a node's address leads to another node's machine.
const swappedAddress = "swapped address"

// sharedID is the machine id of two hosts in each group, as if one were a clone of the other.
var sharedID = rig.File{Content: strings.Repeat("7", 32) + "\n", Mode: 0o444}

// written lists what has been written since the mark, wherever a deploy leaves something.
const written = `find /nix/store /nix/var/nix/profiles /nix/var/deploy-ssh* /run/deploy-ssh* /boot ! -type d -cnewer /root/soak/began-swap 2>/dev/null
rm /root/soak/began-swap`

// swapAddresses plays a run of its own for each deploy with that fault. The deploy itself follows, with the right address.
func (g *group) swapAddresses(ctx context.Context, deploys []*deploy) error {
	for _, d := range deploys {
		if d.fault.name != swappedAddress {
			continue
		}
		stray := *d
		d.fault = fault{}
		if others := slices.DeleteFunc(slices.Clone(g.targets), func(t *target) bool { return t == d.target }); len(others) > 0 {
			if err := g.swap(ctx, &stray, others[g.random.IntN(len(others))]); err != nil {
				return err
			}
		}
	}
	return nil
}

// swap gives a node the address of another. That one gets the first node's in turn, or stays out of the run, with or without a pin.
func (g *group) swap(ctx context.Context, d *deploy, other *target) error {
	node := func(t, at *target, more string) string {
		return fmt.Sprintf(`%q: {"host": %q, "options": ["Port=%d"]%s}`, t.Name, at.relay.Addr, at.relay.Port, more)
	}
	d.struck = time.Now()
	deploys, nodes, on := []*deploy{d}, node(d.target, other, ""), " --on "+d.target.Name
	switch g.random.IntN(3) {
	case 0:
		deploys = append(deploys, &deploy{target: other, way: d.way, fault: d.fault, struck: d.struck})
		nodes, on = nodes+", "+node(other, d.target, ""), on+" --on "+other.Name
	case 1:
		nodes += ", " + node(other, other, fmt.Sprintf(`, "hostKey": %q`, other.HostKey))
	}
	both := []*target{d.target, other}
	if err := each(ctx, both, func(t *target, ctx context.Context) error {
		if err := t.rest(ctx); err != nil {
			return err
		}
		return script("touch /root/soak/began-swap")(ctx, t)
	}); err != nil {
		return err
	}
	running, cancel := context.WithTimeoutCause(ctx, patience, fmt.Errorf("the run has not ended after %v", patience))
	defer cancel()
	out, err := g.rig.Deployer.Run(running, rig.Cmd{
		Args: strings.Fields("deploy-ssh " + d.way.command(g.round) + " .#swapped --json -p 0 " + limits + on), Dir: rigworld.Flake,
		Env: []string{`DEPLOY_SSH_NODES={"nodes": {` + nodes + "}}"},
	})
	if err != nil {
		return fmt.Errorf("%w\n%s%s", err, out.Stdout, out.Stderr)
	}
	wrong := findings(takeResults(deploys, out))
	for _, d := range deploys {
		refused := d.result != nil && d.result.Verdict == verdict.WrongHost && d.result.HostChanged == verdict.No
		wrong.unless(refused || d.halted(), fmt.Sprintf("%s at another node's address: %s", d.target.Name, d.said()))
	}
	for _, t := range both {
		before := t.seen
		if err := t.read(ctx); err != nil {
			return err
		}
		files, err := t.Sh(ctx, written)
		if err != nil {
			return err
		}
		wrong.unless(t.seen == before && files == "", fmt.Sprintf("a swapped address has changed %s\n  before: %+v\n  after:  %+v\n%s", t.Name, before, t.seen, files))
	}
	g.tally.add(deploys)
	return g.report(wrong, out)
}
