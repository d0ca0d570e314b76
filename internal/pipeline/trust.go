package pipeline

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// NoUntrustedFile says why an untrusted map must be a flake.
const NoUntrustedFile = "outside a flake, Nix code can read any of your files"

// ConfineNix makes a request fit for an untrusted flake. The operator's own options come last, and so win.
func ConfineNix(r *flake.Request) {
	r.Options = slices.Concat(trust.BuildOptions, trust.EvalOptions, r.Options)
	r.Args = slices.Concat(trust.EvalArgs, r.Args)
	r.Untrusted = true
}

// checkTrust says what the map can do on this machine, and takes all of it away if the map is untrusted. It must come
// before anything that acts on the nodes.
func (p *Pipeline) checkTrust() error {
	p.Uses = map[string][]trust.Use{}
	for _, n := range p.Nodes {
		p.Uses[n.Name] = trust.Uses(n, isHere(n))
		for _, name := range nodemap.SplitBuildHosts(cmp.Or(p.Overrides.Builder(), n.Deploy.Builder())) {
			way, err := settings.BuildHost(p.Map, p.env, name)
			if err != nil {
				continue
			}
			for _, use := range trust.ConnectionUses(way) {
				use.Place += " of build host " + way.Name
				p.Uses[n.Name] = append(p.Uses[n.Name], use)
			}
		}
	}
	reach := report.Reach{Uses: []report.Use{}}
	for _, use := range p.SharedUses(false) {
		reach.Uses = append(reach.Uses, report.Use{Kind: string(use.Kind), Place: use.Place, Nodes: use.Nodes})
	}
	if p.Source.Untrusted {
		confined, err := trust.Confine(p.Nodes, p.env.Key)
		if err != nil && p.DescribeUses != nil { // one refused option must not hide the rest from a reviewer
			return fmt.Errorf("%w\n%s", err, p.DescribeUses(p.SharedUses(true)))
		} else if err != nil {
			return err
		}
		p.Nodes, p.buildOptions = confined, slices.Concat(trust.BuildOptions, p.buildOptions)
		p.env.PasswordCommand = ""
		for _, n := range p.Nodes {
			reach.LeftOut = lists.Union(reach.LeftOut, n.LeftOut)
		}
	}
	if len(reach.LeftOut) > 0 || len(reach.Uses) > 0 && p.DescribeUses == nil {
		if !p.Source.Untrusted {
			markKnownUses(p.Deployer, MapSum(p.Deployer, p.Source.Ref, p.Source.NixArgs, false), reach.Uses)
		}
		p.Emit(report.Record{Reach: &reach})
	}
	return nil
}

// SharedUse is something that the map can do on this machine, with the nodes that have it.
type SharedUse struct {
	trust.Use
	Nodes []string
}

// SharedUses returns each use once, with or without its text, the gravest first.
func (p *Pipeline) SharedUses(texts bool) (all []SharedUse) {
	places := map[trust.Use]int{}
	for _, n := range p.Nodes {
		for _, use := range p.Uses[n.Name] {
			if !texts {
				use.What = ""
			}
			if _, known := places[use]; !known {
				places[use], all = len(all), append(all, SharedUse{Use: use})
			}
			shared := &all[places[use]]
			shared.Nodes = slices.Compact(append(shared.Nodes, n.Name))
		}
	}
	slices.SortStableFunc(all, func(a, b SharedUse) int { return trust.Gravest(a.Use, b.Use) })
	return all
}
