package pipeline

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// buildHostOf is a node's setting of build hosts, see [nodemap.SplitBuildHosts]; empty for none.
func (p *Pipeline) buildHostOf(n nodemap.Node) string {
	if p.evaluatesElsewhere(n) {
		return p.remote.builders[n.Name]
	}
	if p.Source.Plan == nil {
		return n.BuildHost(p.Overrides)
	}
	if planned := p.planned[n.Name]; planned.Verdict != verdict.BuildFailed && planned.Verdict != verdict.Skipped {
		return planned.BuildHost
	}
	return ""
}

// hostBuild is how other machines build in this run. Of the flake's accepted nixConfig they get the binary caches, and of
// the user's options only keep-going; their own settings decide the rest.
func (p *Pipeline) hostBuild() closure.Build {
	how := closure.Build{Limit: p.Build.Timeout, Logs: p.buildLogs}
	if p.Flake != nil {
		how.Options = p.Flake.Caches()
	}
	if building.StopsAtFirstError(p.nixOptions) {
		how.Options = append(how.Options, [2]string{building.KeepGoing, "false"})
	}
	return how
}

// buildOrders returns what the run asks of build hosts, and how to reach those. It contacts none.
func (p *Pipeline) buildOrders(ctx context.Context) (hosts []fleet.BuildHost, orders []fleet.BuildOrder, err error) {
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
				return nil, nil, fmt.Errorf("the build host of node %s: %w", n.Name, err)
			}
			hosts = append(hosts, fleet.BuildHost{Node: way, Relay: p.Build.Relay})
		}
	}
	if len(hosts) == 0 {
		return nil, nil, nil
	}
	dir, err := p.newRunDir() // a build host can have the name of a node
	if err != nil {
		return nil, nil, err
	}
	client := p.sshClient(dir)
	for i, h := range hosts {
		s := p.sshSettings(h.Node)
		s.Tool = p.loginTool()
		if !p.Verb.Has(deploys) { // even the goal build logs in to a build host
			s.KeyNeed = p.credentials().sshKeys
		}
		if hosts[i].Identity, err = client.Prepare(ctx, h.Node.Name, s); err != nil {
			return nil, nil, fmt.Errorf("the ssh settings of the build host %s: %w%s\nto build on this machine instead, pass --build-host localhost", h.Node.Name, err, p.keyRemedy(h.Node, err))
		}
	}
	return hosts, orders, nil
}

// buildOnBuildHosts has the build hosts build their systems, and keep them until the run ends.
func (p *Pipeline) buildOnBuildHosts(ctx context.Context) error {
	hosts, orders, err := p.buildOrders(ctx)
	if err != nil || len(hosts) == 0 {
		return err
	}
	there, stop := context.WithCancelCause(ctx)
	p.onClose(func() { stop(nil) })
	endWatch := func() {}
	if p.remote.Remote == nil { // otherwise some nodes have no system yet
		endWatch = p.fleet.WatchRefusals(ctx, p.Nodes, func() {
			stop(errNoHostLeft)
			p.stopBuilds()
		})
	}
	nodes, release := p.fleet.BuildOn(there, hosts, orders, p.hostBuild())
	endWatch()
	p.adopt(nodes, release)
	return context.Cause(ctx)
}

// adopt takes the nodes as other machines have built them, and releases their builds at the end of the run.
func (p *Pipeline) adopt(nodes []nodemap.Node, release func() error) {
	p.onClose(func() {
		if err := release(); err != nil {
			p.Say("%s", err)
		}
	})
	for _, n := range nodes {
		p.Nodes[slices.IndexFunc(p.Nodes, func(old nodemap.Node) bool { return old.Name == n.Name })] = n
	}
}
