package pipeline

import (
	"cmp"
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// remoteEval is the part of a run's evaluation that other machines do.
type remoteEval struct {
	*flake.Remote
	// builders has the build hosts of its nodes, by name; "" for a node whose own host evaluates it.
	builders map[string]string
}

// evaluatesElsewhere reports whether a node gets its systems from the machine that builds them.
func (p *Pipeline) evaluatesElsewhere(n nodemap.Node) bool {
	_, elsewhere := p.remote.builders[n.Name]
	return elsewhere
}

// onlyEvaluates reports whether the run builds no system.
func (p *Pipeline) onlyEvaluates() bool { return p.Verb.Has(buildsNothing) || p.Build.Skip }

// chooseEvaluators decides which nodes other machines evaluate. It refuses the run if they might get other systems than
// this machine would.
func (p *Pipeline) chooseEvaluators(ctx context.Context) error {
	builders := map[string]string{}
	chosen := p.forRemoteEval()
	if len(chosen) == 0 {
		return nil
	}
	for _, n := range chosen {
		builders[n.Name] = p.Overrides.Over(n.Deploy).Builder()
	}
	remote, err := p.openRemote(ctx, chosen, names(chosen))
	if err != nil {
		return err
	}
	p.remote = remoteEval{remote, builders}
	return nil
}

// forRemoteEval returns the nodes that the machines which build them are to evaluate.
func (p *Pipeline) forRemoteEval() (chosen []nodemap.Node) {
	if p.Flake == nil || p.settingsOnly() || p.Source.Untrusted {
		return nil
	}
	for _, n := range p.Nodes {
		d := p.Overrides.Over(n.Deploy)
		elsewhere := d.Builder() != "" || (d.OnTarget() && !isHere(n))
		if d.EvaluatesRemotely() && elsewhere && n.Toplevel.IsZero() && n.Refusal(true) == "" {
			chosen = append(chosen, n)
		}
	}
	if len(chosen) == 0 && p.Overrides.EvaluatesRemotely() {
		p.Say("note: --remote-eval has no effect, because this machine builds all systems; add --build-on-target or --build-host")
	}
	return chosen
}

// openRemote prepares the evaluation of the chosen nodes on other machines. This machine won't evaluate those in handOver.
func (p *Pipeline) openRemote(ctx context.Context, chosen []nodemap.Node, handOver []string) (*flake.Remote, error) {
	if err := p.readOtherNodes(ctx); err != nil {
		return nil, fmt.Errorf("the flake was not sent for the remote evaluation, because it can't be checked for the plain-text secrets of all nodes\n"+
			"  %w\n  correct that, or pass --remote-eval=false to evaluate on this machine", err)
	}
	if err := p.refuseKeyTexts(); err != nil {
		return nil, err
	}
	dir, err := p.newRunDir()
	if err != nil {
		return nil, err
	}
	remote, err := p.Flake.Remote(ctx, handOver, dir.Path)
	if err != nil {
		return nil, fmt.Errorf("can't evaluate %s on other machines, because the result might differ from this machine's\n  %w\n  to evaluate here, pass --remote-eval=false",
			report.Some(names(chosen)), err)
	}
	remote.Screen = p.screenForSecrets()
	return remote, nil
}

// sayFlakeWasCopied is for a run that ends without a deploy, so that "no host was changed" hides nothing.
func (p *Pipeline) sayFlakeWasCopied() {
	if machines := p.remote.Recipients(); len(machines) > 0 {
		p.Say("note: the flake was copied to the Nix store of %s for the evaluation, and stays there until it is collected as garbage", report.Some(machines))
	}
}

// buildBeforeApply keeps hosts from building their systems only in their turn, since a plan file needs built ones. Hosts
// that evaluate their own have been chosen by now, and build at once.
func (p *Pipeline) buildBeforeApply(context.Context) error {
	p.Overrides.BuildOnTarget = new(false)
	return nil
}

// buildElsewhere has build hosts build their systems. They, and hosts that build their own, first evaluate those that
// have waited for that.
func (p *Pipeline) buildElsewhere(ctx context.Context) error {
	if p.remote.Remote == nil && p.onlyEvaluates() {
		return nil
	}
	if p.remote.Remote == nil {
		return p.buildOnBuildHosts(ctx)
	}
	p.fleet.Evaluation = &fleet.Evaluation{Remote: p.remote.Remote, Only: p.onlyEvaluates(), Owners: p.owners(), Nodes: p.Map.Nodes}
	defer func() {
		for _, warning := range p.remote.Save(ctx) {
			if ctx.Err() == nil {
				p.Say("note: %s", warning)
			}
		}
	}()
	if err := cmp.Or(p.buildOnBuildHosts(ctx), p.remote.Withheld()); err != nil {
		return err
	}
	var own []nodemap.Node
	for _, n := range p.online() {
		switch {
		case !p.evaluatesElsewhere(n):
		case p.buildHostOf(n) == "":
			// What a host says about its system never gets into Owners, where it could have another node refused.
			own = append(own, n)
		case p.fleet.Owners != nil:
			p.fleet.Owners.Systems[n.Name] = n.Toplevel
		}
	}
	if len(own) == 0 {
		return nil
	}
	p.adopt(p.fleet.BuildOnOwnHosts(ctx, own, p.hostBuild()))
	return cmp.Or(context.Cause(ctx), p.remote.Withheld())
}
