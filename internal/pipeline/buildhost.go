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

// buildHostOf is a node's setting of build hosts, see [nodemap.SplitBuildHosts]; empty for none.
func (p *Pipeline) buildHostOf(n nodemap.Node) string {
	if p.evaluatesElsewhere(n) {
		return p.remoteBuilder(n)
	}
	if p.PlanFile == nil {
		return n.BuildHost(p.Overrides)
	}
	if planned := p.planned[n.Name]; planned.Verdict != verdict.BuildFailed && planned.Verdict != verdict.Skipped {
		return planned.BuildHost
	}
	return ""
}

// unlessHere removes this machine from a setting of build hosts. If no other is left, the systems are built here.
func (p *Pipeline) unlessHere(setting *string) *string {
	if setting == nil {
		return nil
	}
	all := nodemap.SplitBuildHosts(*setting)
	others := slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		n, err := settings.BuildHost(p.Map, p.env, name)
		return err == nil && isHere(n)
	})
	const note = "this machine is in a list of build hosts, but only the others in that list will build"
	if len(others) > 0 && len(others) < len(all) && !slices.Contains(p.notes, note) {
		p.notes = append(p.notes, note)
	}
	return new(nodemap.JoinBuildHosts(others))
}

// buildOnBuildHosts has the build hosts build their systems, and keep them until the run ends.
func (p *Pipeline) buildOnBuildHosts(ctx context.Context) error {
	var hosts []fleet.BuildHost
	var orders []fleet.BuildOrder
	for _, n := range p.online() {
		order := fleet.BuildOrder{Node: n, Hosts: nodemap.SplitBuildHosts(p.buildHostOf(n))}
		if len(order.Hosts) == 0 || (p.onlyEvaluates() && !p.evaluatesElsewhere(n)) {
			continue
		}
		orders = append(orders, order)
		for _, name := range order.Hosts {
			if slices.ContainsFunc(hosts, func(h fleet.BuildHost) bool { return h.Node.Name == name }) {
				continue
			}
			way, err := settings.BuildHost(p.Map, p.env, name)
			if err != nil {
				return fmt.Errorf("the build host of node %s: %w", n.Name, err)
			}
			hosts = append(hosts, fleet.BuildHost{Node: way, Relay: p.BuildHostRelay})
		}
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
	nodes, release := p.fleet.BuildOn(ctx, hosts, orders, closure.Build{Limit: p.BuildTimeout, Logs: p.BuildLogs})
	p.onClose(func() {
		if err := release(); err != nil {
			p.Say("%s", err)
		}
	})
	for _, n := range nodes {
		p.Nodes[slices.IndexFunc(p.Nodes, func(old nodemap.Node) bool { return old.Name == n.Name })] = n
	}
	return context.Cause(ctx)
}
