package pipeline

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// DryRun reports what the goal build would compile and download. It returns the results of the nodes that can't be built.
func (p *Pipeline) DryRun(ctx context.Context) ([]report.Result, error) {
	var all []nodemap.Need
	wanted := map[string][]nodemap.Need{}
	for _, n := range p.online() {
		if p.Job.NoSteps {
			n.Needs = nil
		}
		wanted[n.Name] = append(n.Payload(), n.Needs...)
		all = append(all, wanted[n.Name]...)
	}
	lines := p.lines(report.Build)
	work, err := flake.Builder{Runner: p.caller().nix(p.Source.Untrusted), Options: p.buildOptions, Stderr: lines}.DryRun(ctx, all)
	if err != nil {
		return nil, err
	}

	answer := &report.DryRun{Packages: []report.Compiled{}, Downloads: len(work.Fetches), DownloadBytes: work.DownloadBytes}
	for _, drv := range work.Packages() {
		answer.Packages = append(answer.Packages, report.Compiled{Name: building.Name(drv), Derivation: drv, Nodes: []string{}})
	}
	answer.Sources = work.Sources()
	answer.OtherBuilds = len(work.Builds) - len(answer.Packages) - answer.Sources
	for _, n := range p.Nodes {
		if flake.IsUnlocated(n) {
			answer.ContentAddressed = append(answer.ContentAddressed, n.Name)
		}
	}
	inDeploy := p.Overrides
	inDeploy.BuildOnTarget = nil // only the goal build turns that off
	for _, n := range p.online() {
		needed := work.NeededBy(wanted[n.Name])
		for i, compiled := range answer.Packages {
			if needed[compiled.Derivation] {
				answer.Packages[i].Nodes = append(compiled.Nodes, n.Name)
			}
		}
		if n.BuildsOnHost(inDeploy) || n.BuildHost(inDeploy) != "" {
			answer.BuiltElsewhere = append(answer.BuiltElsewhere, n.Name)
			continue
		}
		for _, need := range wanted[n.Name] {
			if work.Unknown[need.Path.String()] || work.Unknown[need.DrvPath.String()] {
				p.builds.failed[n.Name] = fmt.Errorf("%s is neither in the store nor in a binary cache, and Nix can't build it", need.Path)
			}
		}
	}
	p.Emit(report.Record{DryRun: answer})
	failed := slices.DeleteFunc(slices.Clone(p.Nodes), func(n nodemap.Node) bool {
		_, hasSystem := wanted[n.Name]
		return flake.IsUnlocated(n) || (hasSystem && p.builds.failed[n.Name] == nil)
	})
	return p.fleet.Run(ctx, failed, p.builds.failed), nil
}
