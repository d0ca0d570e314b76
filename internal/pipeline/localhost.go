package pipeline

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

const localhost = "localhost"

// dropLocalhost removes a bare localhost from the build hosts of the run, so that this machine builds without ssh. A
// node of that name or an ssh setting can lead it elsewhere, for example to a virtual machine, and then it stays.
func (p *Pipeline) dropLocalhost(ctx context.Context) error {
	p.Overrides = p.Overrides.Explicit() // the flag wins over the map's buildOnTarget, also once it names no host
	layers := []*nodemap.Deploy{&p.Overrides}
	for i := range p.Nodes {
		layers = append(layers, &p.Nodes[i].Deploy)
	}
	layers = slices.DeleteFunc(layers, func(d *nodemap.Deploy) bool {
		return !slices.Contains(nodemap.SplitBuildHosts(d.Builder()), localhost)
	})
	if len(layers) == 0 || slices.Contains(names(p.Map.Nodes), localhost) {
		return nil
	}
	way, err := settings.BuildHost(p.Map, p.env, localhost)
	if err != nil {
		return nil // a run that builds there reports it
	}
	configured, err := p.sshClient(nil).Configures(ctx, p.SSH.Config, localhost, way.SSH.Options)
	if err != nil {
		return fmt.Errorf("reading the ssh configuration of the build host localhost: %w", err)
	}
	if configured {
		return nil
	}
	listed := false
	for _, d := range layers {
		others := slices.DeleteFunc(nodemap.SplitBuildHosts(d.Builder()), func(name string) bool { return name == localhost })
		d.BuildHost = new(nodemap.JoinBuildHosts(others))
		listed = listed || len(others) > 0
	}
	if listed {
		p.notes = append(p.notes, "localhost is in a list of build hosts, but only the others in that list will build")
	}
	return nil
}
