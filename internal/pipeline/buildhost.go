package pipeline

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// buildHostOf names a node's build host; empty for none.
func (p *Pipeline) buildHostOf(n nodemap.Node) string {
	if p.PlanFile == nil {
		return n.BuildHost(p.Overrides)
	}
	if planned := p.planned[n.Name]; planned.Verdict != verdict.BuildFailed && planned.Verdict != verdict.Skipped {
		return planned.BuildHost
	}
	return ""
}

// unlessHere is the name of a build host, or "" for none if that is a local node on this machine.
func (p *Pipeline) unlessHere(name *string) *string {
	if name != nil && *name != "" {
		if n, err := settings.BuildHost(p.Map, p.env, *name); err == nil && isHere(n) {
			return new(string)
		}
	}
	return name
}

// buildOnBuildHosts has the build hosts build their systems, and keep them until the run ends.
func (p *Pipeline) buildOnBuildHosts(ctx context.Context) error {
	var hosts []fleet.BuildHost
	for _, n := range p.online() {
		name := p.buildHostOf(n)
		if name == "" {
			continue
		}
		i := slices.IndexFunc(hosts, func(h fleet.BuildHost) bool { return h.Node.Name == name })
		if i < 0 {
			way, err := settings.BuildHost(p.Map, p.env, name)
			if err != nil {
				return fmt.Errorf("the build host of node %s: %w", n.Name, err)
			}
			i, hosts = len(hosts), append(hosts, fleet.BuildHost{Node: way, Relay: p.BuildHostRelay})
		}
		hosts[i].For = append(hosts[i].For, n)
	}
	if len(hosts) == 0 {
		return nil
	}
	dir, err := p.newRunDir() // a build host can have the name of a node
	if err != nil {
		return err
	}
	client := p.sshClient(dir)
	for i, h := range hosts {
		if hosts[i].Identity, err = client.Prepare(ctx, h.Node.Name, p.sshSettings(h.Node)); err != nil {
			return fmt.Errorf("the ssh settings of the build host %s: %w", h.Node.Name, err)
		}
	}
	release := p.fleet.BuildOn(ctx, hosts, closure.Build{Limit: p.BuildTimeout, Logs: p.BuildLogs})
	p.onClose(func() {
		if err := release(); err != nil {
			p.Say("%s", err)
		}
	})
	return context.Cause(ctx)
}
