package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Loaded is what [Pipeline.load] has found out.
type Loaded struct {
	// Nodes are the selected nodes, in deploy order, and leftOut the names of the others.
	Nodes   []nodemap.Node
	leftOut []string
	// Map has the settings of all nodes, but no systems.
	Map nodemap.Map
	// Flake evaluates the systems; nil without a flake.
	Flake *Flake
	// Uses are what the map can do on this machine, by node.
	Uses map[string][]trust.Use
	// Overrides are the flags that win over each node's settings, without this machine among the build hosts.
	Overrides nodemap.Deploy

	env settings.Environment
	// SSHConfig is the path of the ssh client configuration, from a flag or a variable; empty for none.
	SSHConfig string
	// nixOptions and buildLogs are the request's, with those in the arguments for Nix.
	nixOptions [][2]string
	buildLogs  bool
	// buildOptions are the settings of Nix for builds and copies: the flake's, then nixOptions.
	buildOptions [][2]string
	// passwords is the request's source of passwords, or a prompt if this machine has turned out to need one.
	passwords vault.Operator
	// Target is the node that --target-host has selected without its name; zero in all other runs.
	Target Target
	// outsideMap says that the run uses a configuration for which the flake's map has no node. A node with another name
	// may have put secrets on that host, which the configuration alone would remove.
	outsideMap bool
	// notes are about the selection, and retried are the runs that decided it.
	notes   []string
	retried []history.Run
	// unnamed are the nodes that only --retry-failed has selected by name.
	unnamed []string
	fetch   refusedFetch
}

// load reads the map without its systems, selects the nodes, combines their layers of settings, and confines them if the
// map is untrusted. It contacts no host.
func (p *Pipeline) load(ctx context.Context) (err error) {
	defer func() { err = p.fetch.explain(ctx, err) }()
	p.warnOfRootsFolders()
	if p.SSHConfig, err = readableConfig(p.Deployer, p.Login.SSH.Config); err != nil {
		return err
	}
	p.fetch.client, p.fetch.clientConfig = p.sshClient(nil), p.SSHConfig
	systems, err := givenSystems(ctx, p.Deployer, p.Select.StorePaths)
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
	if p.Select.ThisMachine {
		if err := p.useThisMachine(ctx); err != nil {
			return err
		}
	}
	for _, name := range p.Select.Replace {
		if !slices.Contains(names(p.Map.Nodes), name) {
			return UsageError{fmt.Errorf("--replace %q: the map has no such node; you don't need this flag for a node that was removed from the map", name)}
		}
	}
	p.honourOtherTool()
	p.withholdUnreachable()
	p.Nodes, p.leftOut = p.Map.Chosen()
	p.Overrides = p.Overrides.Explicit() // the flag wins over the map's buildOnTarget, also once it names no host
	buildHere := p.dropThisMachine()
	taken := p.Map.Taken()
	for i, n := range p.Nodes {
		p.Nodes[i].Taken, p.Nodes[i].MaySkip = taken.From(n), p.maySkip(n)
		if p.Nodes[i].MaySkip {
			p.Call.Optional = append(p.Call.Optional, n.Name)
		}
		if err := buildHere(ctx, &p.Nodes[i].Deploy); err != nil {
			return err
		}
	}
	p.notes = slices.Concat(p.notes, p.Map.Remarks, unusedSystems(p.Map, systems))
	if p.Flake != nil && p.Verb.Has(namesOtherSource) {
		p.notes = append(p.notes, p.Flake.OtherSource(ctx)...)
	}
	if !p.Select.ThisMachine {
		p.notes = slices.Concat(p.notes, p.Map.Notes(), nodemap.WithheldNote(p.Map.Nodes))
	}
	switch why := p.Map.NamesAsAddresses(); {
	case why == "", p.Select.ThisMachine, p.Select.TargetHost != nil:
	case p.Verb.Has(explains):
		p.Say("%s", message.NameIsAddress+why)
	default: // only for JSON and --verbose
		p.notes = append(p.notes, message.NameIsAddress+why)
	}
	if err := p.checkTrust(); err != nil {
		return err
	}
	if p.Select.ThisMachine {
		p.askIfNeeded(ctx)
	} else if p.IsAboutOwnName() {
		p.notes = append(p.notes, p.Nodes[0].Name+" is this machine's name, but deploy-ssh logs in over SSH")
	}
	if err := buildHere(ctx, &p.Overrides); err != nil {
		return err
	}
	p.noteLocalOptions()
	return nil
}

// flakeRequest is what the run asks of the flake.
func (p *Pipeline) flakeRequest() flake.Request {
	// A build host may be a node that is not selected. That matters only to commands that build or describe a deploy.
	aboutBuilds := !p.settingsOnly() || p.DescribeUses != nil
	usesBuildHosts := aboutBuilds && (p.Overrides.BuildHost != nil || p.env.HasBuildHosts())
	r := flake.Request{
		Ref: p.Source.Ref, Args: slices.Concat(p.Source.EvalArgs, p.Source.NixArgs), Options: p.nixOptions, Impure: p.Source.Impure, ShowTrace: p.Source.ShowTrace,
		Include: p.Select.Include, Exclude: p.Select.Exclude, Combined: p.Source.Combined, ForChange: p.Select.ForChange || p.Verb.Has(previewsDeploy),
		SettingsOnly: p.settingsOnly(), Operator: operator(p.env),
		AllSettings: usesBuildHosts || p.Source.Plan.hasBuildHosts(),
		Profiles:    p.Verb.Has(readsProfiles), Listing: p.Verb.Has(listsAll), Mentioned: p.env.Names(), NoSSH: p.Select.ThisMachine,
		NeedsNewest: p.needsNewest(), WaitsForNewest: p.Verb.Has(prefersNewest),
		RemoteEval: p.Overrides.EvaluatesRemotely(),
	}
	if p.unbuiltNodes != nil {
		r.SettingsOnly, r.Given = false, lists.Without(slices.Collect(maps.Keys(p.planned)), p.unbuiltNodes)
	}
	if p.Source.Untrusted {
		ConfineNix(&r)
	}
	return r
}

// readMap returns the flake's map, or else the environment's, with the nodes selected and the given systems in place.
func (p *Pipeline) readMap(ctx context.Context, systems []givenSystem) (m nodemap.Map, err error) {
	r := p.flakeRequest()
	switch {
	case !p.Source.Combined:
	case r.Include != nil || r.Exclude != nil:
		return m, UsageError{errors.New("--combined can't be used with a selection of nodes: the combined system covers all nodes")}
	case len(systems) > 0:
		return m, UsageError{errors.New("--combined can't be used with --store-path: the map provides the combined system")}
	case r.Ref == "":
		return m, UsageError{errors.New("--combined needs a flake reference: only a flake's map has a combined system")}
	case p.Select.Retry != nil:
		return m, UsageError{errors.New("--combined can't be used with --retry-failed: there is only one host; run the command without --retry-failed")}
	}
	if p.Target.Node != "" {
		r.Include = []nodemap.Selector{nodemap.SelectorOf(p.Target.Node, "")}
	}
	mapAsks := false
	if p.Select.ThisMachine {
		mapAsks, err = p.selectThisMachine(ctx, &r, systems)
		if err != nil {
			return m, err
		}
	}
	if p.Select.Retry != nil {
		if err := p.selectFailed(ctx, &r, systems); err != nil {
			return m, err
		}
	}
	if p.Select.Undo != nil && !p.Source.Combined {
		if err := p.selectChanged(ctx, &r); err != nil {
			return m, err
		}
	}
	if p.buildOptions = p.nixOptions; r.Ref == "" {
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
	m, p.buildOptions = p.Flake.Map, slices.Concat(p.Flake.Config, p.nixOptions)
	m.Nodes = slices.Clone(m.Nodes)
	if mapAsks {
		m.Rollout.Ask = true
	}
	if p.Ask.Accept != nil {
		err = p.Ask.Accept(m)
	}
	if err == nil && p.needsTarget(m, r) {
		return p.readMapForTarget(ctx, m, systems)
	}
	if err := cmp.Or(err, p.checkChosen(m, r)); err != nil {
		return m, err
	}
	if p.Ask.MapAndNode != nil && p.Select.ForChange && !p.Select.All && r.Include == nil && !p.Source.Combined {
		if node := p.Flake.AlsoNode(ctx); node != "" {
			err = p.Ask.MapAndNode(node)
		}
	}
	return m, cmp.Or(err, useGivenSystems(m, systems))
}

// checkChosen refuses to change hosts that neither a map nor the operator has chosen.
func (p *Pipeline) checkChosen(m nodemap.Map, r flake.Request) error {
	if !p.Select.ForChange || p.Select.All || r.Include != nil {
		return nil
	}
	var why string
	switch {
	case m.OnlyDefaults:
		why = m.Ref + " lists no nodes, and " + nodemap.Configurations + " may include installers and test machines"
	case m.Implied:
		why = "the flake has no node map, and " + m.Ref + " may include installers and test machines"
	case m.Grows:
		why = m.Additions + " and " + m.ToolRef + " name different hosts"
	case m.Rollout.Explicit():
		why = m.SelectionRef() + ` has rollout.selection = "explicit"`
	case p.Select.NeedsNodes != "":
		why = fmt.Sprintf("unlike nixos-rebuild %s, deploy-ssh %[1]s doesn't default to this machine", p.Select.NeedsNodes)
	default:
		return nil
	}
	nodes, _ := m.Chosen()
	text := fmt.Sprintf("name the nodes that you want, or pass --all\n  %s\n  --all means: %s", why, report.Some(names(nodes)))
	if p.Select.NeedsNodes != "" || slices.ContainsFunc(nodes, local.This().HasNameOf) {
		text += "\n  for this machine, pass --local"
	}
	return SelectionError{text: text}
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
	if p.Login.Elevate != nil {
		layer(p.Login.ElevateFlag, settings.Entry{Elevate: p.Login.Elevate})
	}
	switch flags := othertools.ReadFlags(strings.Fields(p.Getenv("NIX_SSHOPTS"))); {
	case p.Select.TargetHost == nil:
	case *p.Select.TargetHost == "": // as from a variable that is not set
		return m, UsageError{errors.New("--target-host is empty; expected [USER@]HOST")}
	case len(selected) != 1:
		return m, UsageError{fmt.Errorf("--target-host is the address of one node, but %d are selected; name one of them: %s", len(selected), report.Some(names(selected)))}
	case flags.Unknown != "" || flags.Config != "":
		return m, fmt.Errorf("NIX_SSHOPTS: deploy-ssh doesn't support %s; put the setting in an ssh_config file and pass that with --ssh-config", cmp.Or(flags.Unknown, "-F"))
	default:
		layer("NIX_SSHOPTS", settings.Entry{SSH: nodemap.SSH{User: flags.User, Options: flags.Options}})
		p.env.TargetOptions = flags.Options
		layer("--target-host", settings.Entry{SSH: nodemap.SSH{Host: *p.Select.TargetHost}})
	}
	if m.Tool == "colmena" && p.SSHConfig == "" {
		if p.SSHConfig, err = readableConfig(p.Deployer, p.Getenv(ColmenaConfig)); err != nil {
			return m, err
		}
	}
	p.env.Config = p.SSHConfig
	p.env.NoSecrets = p.Job.NoSecrets || p.outsideMap // the secrets of an untrusted map are still listed among its uses
	m, err = settings.Complete(m, p.env)
	for i, n := range m.Nodes {
		if p.Login.SudoByDefault && n.Origins["elevate"] == "" && n.SSH.User != nodemap.Root {
			m.Nodes[i].Elevate, n.Origins["elevate"] = nodemap.Elevation{{Program: nodemap.Sudo}}, "--ask-sudo-password"
		}
	}
	return m, err
}

// inheritRollout completes the options of the rollout with the map's values.
func (p *Pipeline) inheritRollout(context.Context) (err error) {
	p.Rollout, err = p.RolloutOver(p.Map.Rollout)
	return err
}

// RolloutOver puts the options of the rollout over a map's. A value of the map that doesn't fit the run is left out.
func (r Request) RolloutOver(m nodemap.Rollout) (rollout.Policy, error) {
	if r.Verb.Has(rollsBack) {
		m.Watch, m.Pause = 0, 0 // nobody should have to wait in an outage
		// Lockstep refuses a batch with several replicas, and in a rollback those must take turns instead.
		if m.Strategy == rollout.Lockstep && len(m.MaxUnavailable)+len(r.Pace.MaxUnavailable) > 0 {
			m.Strategy, m.Parallel = "", cmp.Or(m.Parallel, rollout.All)
		}
	}
	switch r.Job.Goal {
	case job.GoalBuild:
		return r.Pace.Policy, nil
	case job.GoalPush, job.GoalDryActivate:
		m.Pause = 0 // nothing changes that somebody could watch meanwhile
	}
	policy := r.Pace.Over(m.Policy(), func(flag string) bool { return slices.Contains(r.Pace.Given, flag) })
	if err := policy.Check(); err != nil {
		return policy, UsageError{err}
	}
	return policy, nil
}

func names(nodes []nodemap.Node) []string { return nodemap.Names(nodes) }
