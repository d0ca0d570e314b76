package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// load reads the map without its systems, selects the nodes, combines their layers of settings, and confines them if the
// map is untrusted. It contacts no host.
func (p *Pipeline) load(ctx context.Context) (err error) {
	defer func() { err = p.fetch.explain(ctx, err) }()
	if p.env, err = parseEnvironment(p.Deployer); err != nil {
		return err
	}
	p.warnOfRootsFolders()
	wait, err := callerWait(p.Deployer)
	if err != nil {
		return err
	}
	p.SSH.WaitForHost = cmp.Or(p.SSH.WaitForHost, wait)
	p.EvalProcesses, p.Untrusted = cmp.Or(p.EvalProcesses, p.env.EvalProcesses), p.Untrusted || p.env.Untrusted
	if p.SSH.Config, err = readableConfig(p.Deployer, p.SSH.Config); err != nil {
		return err
	}
	p.fetch.client, p.fetch.clientConfig = p.sshClient(nil), p.SSH.Config
	systems, err := givenSystems(ctx, p.Deployer, p.StorePaths)
	if err != nil {
		return err
	}
	m, err := p.readMap(ctx, systems)
	if err != nil {
		return err
	}
	if p.Map, err = p.completeSettings(m); err != nil {
		return err
	}
	if p.ThisMachine {
		if err := p.useThisMachine(ctx); err != nil {
			return err
		}
	}
	for _, name := range p.Replace {
		if !slices.Contains(names(p.Map.Nodes), name) && !slices.Contains(p.bypassed.nodes, name) {
			return UsageError{fmt.Errorf("--replace %q: the map has no such node; you don't need this flag for a node that was removed from the map", name)}
		}
	}
	p.Nodes, p.leftOut = p.Map.Chosen()
	p.honourOtherTool()
	p.Overrides = p.Overrides.Explicit() // the flag wins over the map's buildOnTarget, also once it names no host
	buildHere := p.dropThisMachine()
	taken := p.Map.Taken()
	for i, n := range p.Nodes {
		p.Nodes[i].Taken, p.Nodes[i].MaySkip = taken.From(n), p.maySkip(n)
		if err := buildHere(ctx, &p.Nodes[i].Deploy); err != nil {
			return err
		}
	}
	p.notes = slices.Concat(p.notes, p.Map.Remarks, unusedSystems(p.Map, systems))
	if !p.ThisMachine {
		p.notes = slices.Concat(p.notes, p.Map.Notes(), nodemap.WithheldNote(p.Map.Nodes))
	}
	if err := p.checkTrust(); err != nil {
		return err
	}
	if p.ThisMachine {
		p.askIfNeeded(ctx)
	} else {
		p.noteOwnName()
	}
	if err := buildHere(ctx, &p.Overrides); err != nil {
		return err
	}
	p.noteLocalOptions()
	return nil
}

// request is what the options ask of the flake.
func (p *Pipeline) request() flake.Request {
	// A build host may be a node that is not selected. That matters only to commands that build or describe a deploy.
	aboutBuilds := !p.SettingsOnly || p.DescribeUses != nil
	usesBuildHosts := aboutBuilds && (p.Overrides.BuildHost != nil || p.env.HasBuildHosts())
	r := flake.Request{
		Ref: p.Ref, Args: slices.Concat(p.EvalArgs, p.NixArgs), Options: p.NixOptions, Impure: p.Impure, ShowTrace: p.ShowTrace,
		Include: p.Include, Exclude: p.Exclude, Combined: p.Combined, ForChange: p.ChangesHosts || p.Verb == Plan,
		SettingsOnly: p.SettingsOnly, Operator: operator(p.env), OnlyMaps: p.OnlyMaps,
		AllSettings: usesBuildHosts || p.PlanFile.hasBuildHosts(),
		Profiles:    p.Profiles || p.Verb == Rollback || p.Verb == Status, Listing: p.Listing, Mentioned: p.env.Names(), NoSSH: p.ThisMachine,
	}
	// The other commands are needed in an outage, which may include the flake's server. gc deletes by the map's settings.
	r.NeedsNewest = p.NeedsNewest || slices.Contains([]Verb{Apply, Secrets, GC, Plan, Check, Diff}, p.Verb)
	if p.Untrusted {
		ConfineNix(&r)
	}
	return r
}

// readMap returns the flake's map, or else the environment's, with the nodes selected and the given systems in place.
func (p *Pipeline) readMap(ctx context.Context, systems []givenSystem) (m nodemap.Map, err error) {
	r := p.request()
	switch {
	case !p.Combined:
	case r.Include != nil || r.Exclude != nil:
		return m, UsageError{errors.New("--combined can't be used with a selection of nodes: the combined system covers all nodes")}
	case len(systems) > 0:
		return m, UsageError{errors.New("--combined can't be used with --store-path: the map provides the combined system")}
	case r.Ref == "":
		return m, UsageError{errors.New("--combined needs a flake reference: only a flake's map has a combined system")}
	case p.Retry != nil:
		return m, UsageError{errors.New("--combined can't be used with --retry-failed: there is only one host; run the command without --retry-failed")}
	}
	mapAsks := false
	if p.ThisMachine {
		mapAsks, err = p.selectThisMachine(ctx, &r, systems)
		if err != nil {
			return m, err
		}
	}
	if p.Retry != nil {
		if err := p.selectFailed(ctx, &r, systems); err != nil {
			return m, err
		}
	}
	if p.Undo != nil && !p.Combined {
		if err := p.selectChanged(ctx, &r); err != nil {
			return m, err
		}
	}
	if p.buildOptions = p.NixOptions; r.Ref == "" {
		return p.mapWithoutFlake(r, systems)
	}
	for _, g := range systems {
		r.Given = append(r.Given, g.node)
	}
	if p.Flake, err = p.openForTarget(ctx, r); err != nil {
		return m, err
	}
	p.onClose(p.Flake.Close)
	if err := p.useNixArgs(ctx); err != nil {
		return m, err
	}
	m, p.buildOptions = p.Flake.Map, slices.Concat(p.Flake.Config, p.NixOptions)
	m.Nodes = slices.Clone(m.Nodes)
	if mapAsks {
		m.Rollout.Ask = p.askWithoutNode()
	}
	if p.Accept != nil {
		err = p.Accept(m)
	}
	if err := cmp.Or(err, p.checkChosen(m, r)); err != nil {
		return m, err
	}
	if p.MapAndNode != nil && p.ChangesHosts && !p.All && r.Include == nil && !p.Combined {
		if node := p.Flake.AlsoNode(ctx); node != "" {
			err = p.MapAndNode(node)
		}
	}
	return m, cmp.Or(err, useGivenSystems(m, systems))
}

// checkChosen refuses to change hosts that neither a map nor the operator has chosen.
func (p *Pipeline) checkChosen(m nodemap.Map, r flake.Request) error {
	if !p.ChangesHosts || p.All || r.Include != nil {
		return nil
	}
	var why string
	switch {
	case m.OnlyDefaults:
		why = m.Ref + " lists no nodes, and " + nodemap.Configurations + " may include installers and test machines"
	case m.Implied:
		why = "the flake has no node map, and " + m.Ref + " may include installers and test machines"
	case m.Rollout.Explicit():
		why = m.Ref + ` has rollout.selection = "explicit"`
	case p.NeedsNodes != "":
		why = fmt.Sprintf("unlike nixos-rebuild %s, deploy-ssh %[1]s doesn't default to this machine", p.NeedsNodes)
	default:
		return nil
	}
	nodes, _ := m.Chosen()
	text := fmt.Sprintf("name the nodes that you want, or pass --all\n  %s\n  --all means: %s", why, report.Some(names(nodes)))
	if p.NeedsNodes != "" || slices.ContainsFunc(nodes, local.This().HasNameOf) {
		text += "\n  for this machine, pass --local"
	}
	return errors.New(text)
}

// completeSettings puts the environment's settings over the map's, and those of the options over both.
func (p *Pipeline) completeSettings(m nodemap.Map) (_ nodemap.Map, err error) {
	selected, _ := m.Chosen()
	layer := func(flag string, entry settings.Entry) {
		l := settings.Map{Source: flag, Adds: true, Nodes: map[string]settings.Entry{}}
		for _, n := range selected {
			l.Nodes[n.Name] = entry
		}
		p.env.Maps = append(p.env.Maps, l)
	}
	if p.Elevate != nil {
		layer(p.ElevateFlag, settings.Entry{Elevate: p.Elevate})
	}
	switch flags := othertools.ReadFlags(strings.Fields(p.Getenv("NIX_SSHOPTS"))); {
	case p.TargetHost == nil:
	case *p.TargetHost == "": // as from a variable that is not set
		return m, UsageError{errors.New("--target-host is empty; expected [USER@]HOST")}
	case len(selected) != 1:
		return m, UsageError{fmt.Errorf("--target-host is the address of one node, but %d are selected; name one of them: %s", len(selected), report.Some(names(selected)))}
	case flags.Unknown != "" || flags.Config != "":
		return m, fmt.Errorf("NIX_SSHOPTS: deploy-ssh doesn't support %s; put the setting in an ssh_config file and pass that with --ssh-config", cmp.Or(flags.Unknown, "-F"))
	default:
		layer("NIX_SSHOPTS", settings.Entry{SSH: nodemap.SSH{User: flags.User, Options: flags.Options}})
		layer("--target-host", settings.Entry{SSH: nodemap.SSH{Host: *p.TargetHost}})
	}
	if cmp.Or(m.Tool, p.bypassed.tool) == "colmena" && p.SSH.Config == "" {
		if p.SSH.Config, err = readableConfig(p.Deployer, p.Getenv(ColmenaConfig)); err != nil {
			return m, err
		}
	}
	p.env.Config, p.env.NoSecrets = p.SSH.Config, p.NoSecrets
	return settings.Complete(m, p.env)
}

// inheritRollout completes the options of the rollout with the map's values.
func (p *Pipeline) inheritRollout(context.Context) (err error) {
	p.Rollout, err = p.RolloutOver(p.Map.Rollout)
	return err
}

// RolloutOver puts the options of the rollout over a map's. A value of the map that doesn't fit the run is left out.
func (o *Options) RolloutOver(m nodemap.Rollout) (rollout.Policy, error) {
	if o.Verb == Rollback {
		m.Watch, m.Pause = 0, 0 // nobody should have to wait in an outage
	}
	switch o.Goal {
	case job.GoalBuild:
		return o.Rollout, nil
	case job.GoalPush, job.GoalDryActivate:
		m.Pause = 0 // nothing changes that somebody could watch meanwhile
	}
	policy := o.Rollout.Over(m.Policy(), func(flag string) bool { return slices.Contains(o.RolloutGiven, flag) })
	if err := policy.Check(); err != nil {
		return policy, UsageError{err}
	}
	return policy, nil
}

func names(nodes []nodemap.Node) []string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return all
}
