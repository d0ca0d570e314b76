package pipeline

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

const localhost = "localhost"

// dropThisMachine returns a function that removes this machine from the build hosts in some settings. If no other is
// left, the systems are built here, without ssh.
func (p *Pipeline) dropThisMachine() func(context.Context, *nodemap.Deploy) error {
	const note = "this machine is in a list of build hosts, but only the others in that list will build"
	known := map[string]bool{} // an answer can cost a run of ssh
	return func(ctx context.Context, d *nodemap.Deploy) (err error) {
		if d.BuildHost == nil {
			return nil
		}
		all := nodemap.SplitBuildHosts(*d.BuildHost)
		for _, name := range all {
			if _, asked := known[name]; !asked {
				if known[name], err = p.buildsHere(ctx, name); err != nil {
					return err
				}
			}
		}
		others := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return known[name] })
		if len(others) == len(all) {
			return nil
		}
		d.BuildHost = new(nodemap.JoinBuildHosts(others))
		if len(others) > 0 && !slices.Contains(p.notes, note) {
			p.notes = append(p.notes, note)
		}
		return nil
	}
}

// buildsHere reports whether a build host is this machine: its local node, or a bare localhost. A node of that name or
// an ssh setting can lead localhost elsewhere, for example to a virtual machine.
func (p *Pipeline) buildsHere(ctx context.Context, name string) (bool, error) {
	way, err := settings.BuildHost(p.Map, p.env, name)
	if err != nil {
		return false, nil // a run that builds there reports it
	}
	if name != localhost || slices.Contains(names(p.Map.Nodes), localhost) {
		return isHere(way), nil
	}
	configured, err := p.sshClient(nil).Configures(ctx, p.SSHConfig, localhost, way.SSH.Options)
	if err != nil {
		return false, fmt.Errorf("reading the ssh configuration of the build host localhost: %w", err)
	}
	return !configured, nil
}
