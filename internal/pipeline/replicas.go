package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the nodes that rollout.maxUnavailable is about, also outside the selection, and prepares their logins.

// limitsByFlag returns the limits that win over the map's: this command's, and then those that a saved plan was made with.
func (p *Pipeline) limitsByFlag() rollout.Budget {
	if p.Source.Plan == nil {
		return p.Pace.MaxUnavailable
	}
	return p.Pace.MaxUnavailable.Over(p.Source.Plan.MaxUnavailable.Flags)
}

// limits returns all limits of the run. A saved plan keeps one that the map has lost since.
func (p *Pipeline) limits() rollout.Budget {
	all := p.limitsByFlag().Over(p.Map.Rollout.MaxUnavailable)
	if p.Source.Plan != nil {
		return all.Over(p.Source.Plan.MaxUnavailable.Map)
	}
	return all
}

// whyAlone names what keeps the run from knowing the addresses of other nodes; empty if nothing does.
func (p *Pipeline) whyAlone() string {
	switch {
	case p.UnderOpenTofu() || p.Source.Fingerprint != nil:
		return "under OpenTofu"
	case p.Select.TargetHost != nil:
		return "with --target-host"
	case p.Select.ThisMachine:
		return "with --local"
	}
	return ""
}

// checkLimitedTags reads the tags of all nodes if the run has limits, and refuses a limit for a tag that none has.
func (p *Pipeline) checkLimitedTags(ctx context.Context) error {
	if len(p.limits()) == 0 || p.Source.Combined || p.whyAlone() != "" {
		return nil
	}
	if err := p.readAllTags(ctx); err != nil {
		return err
	}
	if problems := p.Map.UnknownTags(p.Pace.MaxUnavailable); len(problems) > 0 {
		return UsageError{fmt.Errorf("--max-unavailable: %s", strings.Join(problems, "; "))}
	}
	return nil
}

// findReplicas sets [Pipeline.replicas] if a limit applies to a selected node. It evaluates no system.
func (p *Pipeline) findReplicas(ctx context.Context) error {
	budget := p.limits()
	if len(budget) == 0 || p.Source.Combined { // there, all nodes are one machine
		return nil
	}
	var tags []string
	for _, n := range p.Nodes {
		tags = lists.Union(tags, budget.Limited(n.Tags))
	}
	if why := p.whyAlone(); why != "" {
		if len(tags) > 0 || len(p.Pace.MaxUnavailable) > 0 {
			p.Say("warning: maxUnavailable doesn't apply %s, because the addresses of the other nodes are unknown", why)
		}
		return nil
	}
	if err := p.checkLimitedTags(ctx); err != nil || len(tags) == 0 {
		return err
	}
	p.replicas = &fleet.Replicas{Budget: budget}
	taken := p.Map.Taken()
	for _, n := range p.Map.Nodes {
		sharesTag := slices.ContainsFunc(n.Tags, func(tag string) bool { return slices.Contains(tags, tag) })
		if !sharesTag || n.IsLeftover() {
			continue
		}
		n.Taken, n.Profiles = taken.From(n), nil
		if !elevates(n) { // --sudo has only reached the selected nodes
			n.Elevate = p.Login.Elevate
		}
		p.replicas.Nodes = append(p.replicas.Nodes, n)
		// A retry or a rollback of one run also selects its nodes by name, so only the operator's own selectors count.
		if n.Named && slices.ContainsFunc(p.Select.Include, func(s nodemap.Selector) bool { return namesNode(s, n) }) {
			p.replicas.Named = append(p.replicas.Named, n.Name)
		}
	}
	if err := p.readReplicasProfiles(ctx); err != nil {
		return fmt.Errorf("maxUnavailable needs the settings of the replicas' profiles: %w", err)
	}
	if p.Source.Untrusted {
		confined, err := trust.Confine(p.replicas.Nodes, p.env.Key)
		if err != nil {
			return err
		}
		p.replicas.Nodes = confined
	}
	return nil
}

// namesNode reports whether a selector is the name of a node, or of one of its profiles.
func namesNode(s nodemap.Selector, n nodemap.Node) bool {
	return s.IsName() && slices.ContainsFunc(s.Readings(), func(reading nodemap.Selector) bool { return reading.Matches(n.Name, n.Tags) })
}

// readReplicasProfiles gives the replicas all their profiles, selected or not, without packages. The map has only their names, which
// don't say where a host keeps them. A rollback looks mainly at their units, and goes without.
func (p *Pipeline) readReplicasProfiles(ctx context.Context) (err error) {
	withProfiles := lists.Filter(p.replicas.Nodes, func(n nodemap.Node) bool { return n.NoNixOS || len(n.Parts()) > 1 })
	if len(withProfiles) == 0 || p.Flake == nil || p.Verb.Has(rollsBack) {
		return nil
	}
	r := p.flakeRequest()
	r.SettingsOnly, r.Profiles, r.Exclude, r.Given = true, true, nil, nil
	if r.Include, err = nodemap.ParseSelectors(strings.Join(names(withProfiles), ",")); err != nil {
		return err
	}
	read, err := p.openFlake(ctx, r)
	if err != nil {
		return err
	}
	defer read.Close()
	if err := read.Systems(ctx, nil); err != nil {
		return err
	}
	for _, n := range read.Map.Nodes {
		i := slices.Index(names(p.replicas.Nodes), n.Name)
		if i < 0 || !n.Selected {
			continue
		}
		if n.EvalError != "" {
			p.Say("warning: maxUnavailable can't read all profiles of %s, because their settings don't evaluate", n.Name)
		}
		p.replicas.Nodes[i].Profiles = lists.Filter(n.Profiles, func(profile nodemap.Profile) bool { return profile.Kind != "" })
	}
	return nil
}

// readAllTags reads the unselected nodes of another tool's map. A rollback only needs their number, and is more careful without it.
func (p *Pipeline) readAllTags(ctx context.Context) error {
	if p.Flake == nil {
		return nil
	}
	err := p.readOtherNodes(ctx)
	switch {
	case err == nil, errors.As(err, new(*settings.Error)): // such as an unknown tag
		return err
	case p.Verb.Has(rollsBack) && ctx.Err() == nil:
		p.Say("warning: maxUnavailable counts only the selected nodes, because the others can't be read: %v", err)
		return nil
	}
	return fmt.Errorf("maxUnavailable needs the tags of all nodes: %w", err)
}

// identifyReplicas adds the identities of the replicas outside the selection, and returns those whose passwords the run needs. One whose
// SSH settings don't work here counts as unavailable, which need not fail the run. A rollback asks for no further password.
func (p *Pipeline) identifyReplicas(ctx context.Context) []nodemap.Node {
	if p.replicas == nil {
		return nil
	}
	others := lists.Filter(p.replicas.Nodes, func(n nodemap.Node) bool { return p.Identities[n.Name] == nil })
	identities, err := p.identifyAll(ctx, others)
	if err != nil && ctx.Err() == nil {
		p.Say("warning: maxUnavailable can't read all replicas: %v", err)
	}
	maps.Copy(p.Identities, identities)
	for _, n := range others {
		if identities[n.Name] == nil {
			p.replicas.Unusable = append(p.replicas.Unusable, n.Name)
		}
	}
	if p.Verb.Has(rollsBack) {
		return nil
	}
	return others
}

// Budget returns the limits of rollout.maxUnavailable if one applies to this run.
func (p *Pipeline) Budget() rollout.Budget {
	if p.replicas == nil {
		return nil
	}
	return p.replicas.Budget
}
