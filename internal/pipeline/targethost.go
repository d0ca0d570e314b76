package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file finds the node for a --target-host without a selection. nixos-rebuild takes the configuration that has the host's own name.

// SelectionError says that the command must name its nodes.
type SelectionError struct {
	text string
	// Candidates are the nodes that --target-host may mean; nil without that flag.
	Candidates []string
}

func (e SelectionError) Error() string { return e.text }

// Target is the node that --target-host has selected, and the name that its host must have.
type Target struct{ Node, HostName string }

// needsTarget reports whether --target-host has to choose among the nodes of the map.
func (p *Pipeline) needsTarget(m nodemap.Map, r flake.Request) bool {
	selected, _ := m.Chosen()
	address := settings.HostOf(*cmp.Or(p.Select.TargetHost, new("")))
	hasSelection := r.Include != nil || r.Exclude != nil || r.Combined || p.Select.All || p.Source.Plan != nil
	return address != "" && !hasSelection && (len(selected) != 1 || p.checkChosen(m, r) != nil)
}

// findTarget returns the only node that has the name or address of --target-host. The error is usually a [SelectionError].
func (p *Pipeline) findTarget(ctx context.Context, m nodemap.Map) (Target, error) {
	m, err := settings.Complete(m, p.env)
	if err != nil {
		return Target{}, err
	}
	address := settings.HostOf(*p.Select.TargetHost)
	refuse := func(why string, candidates []string) (Target, error) {
		return Target{}, SelectionError{"--target-host needs one node, and " + why, candidates}
	}
	matching := nodesAt(m.Nodes, address)
	switch label, _, _ := strings.Cut(address, "."); {
	case len(matching) > 1:
		return refuse(report.Some(names(matching))+" have the name or address "+address, names(matching))
	case len(matching) == 0 && slices.Contains(names(m.Nodes), label):
		return refuse("none has the name or address "+address, []string{label})
	case len(matching) == 0:
		return refuse("none has the name or address "+address, names(m.Nodes))
	case p.Build.ForPlanFile:
		return refuse("a saved plan must name its nodes", names(matching))
	}
	n := matching[0]
	hostName := n.Expect.HostName
	if hostName == "" {
		output := nodemap.Configurations
		if _, attribute, _ := strings.Cut(m.ToolRef, "#"); m.Tool == "colmena" && n.Theirs != nil {
			output = attribute + ".nodes"
		}
		hostNames, _ := p.Flake.HostNamesIn(ctx, output, []string{n.Name}) // a node needn't have a configuration of its name
		hostName = hostNames[n.Name]
	}
	if hostName == "" {
		return refuse("the flake doesn't say which host name "+n.Name+" has", names(matching))
	}
	return Target{n.Name, hostName}, nil
}

// nodesAt returns the nodes that have this name or address.
func nodesAt(nodes []nodemap.Node, address string) []nodemap.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool {
		return n.Name != address && n.Host != address && !slices.Contains(n.FallbackHosts, address)
	})
}

// readMapForTarget reads the map again with the node that --target-host means, whose host must then have the expected name.
func (p *Pipeline) readMapForTarget(ctx context.Context, whole nodemap.Map, systems []givenSystem) (m nodemap.Map, err error) {
	if p.Target, err = p.findTarget(ctx, whole); err != nil {
		return m, err
	}
	p.Flake.Close() // it may have begun to evaluate another node
	if m, err = p.readMap(ctx, systems); err != nil {
		return m, err
	}
	m.Nodes[slices.Index(names(m.Nodes), p.Target.Node)].Expect.HostName = p.Target.HostName
	p.notes = append(p.notes, fmt.Sprintf("--target-host selects the node %s, if the host calls itself %s", p.Target.Node, p.Target.HostName))
	return m, nil
}
