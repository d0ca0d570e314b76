package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session/elevate"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the steps of --local: finding this machine's node, checking it, and becoming root here.

// selectThisMachine makes a request select this machine's node. If the flake's map has no such node, the request turns
// to the configuration that has this machine's name, or the name that the operator has given. It then reports whether
// that map wants deploys to be confirmed.
func (p *Pipeline) selectThisMachine(ctx context.Context, r *flake.Request, systems []givenSystem) (mapAsks bool, err error) {
	if r.Include == nil && p.Source.Plan != nil && len(p.Source.Plan.Nodes) == 1 && r.Ref != "" {
		r.Include = p.Source.Plan.Nodes[0].Selectors()
	}
	this := local.This()
	name, named := this.Name(), r.Include != nil
	otherName := named && !slices.ContainsFunc(r.Include, func(s nodemap.Selector) bool { return s.IsName() && s.Terms[0].Value == name })
	switch {
	case otherName && (len(r.Include) > 1 || !r.Include[0].IsName() || !nodemap.IsFlake(r.Ref)):
		return false, nil // useThisMachine checks the operator's choice
	case otherName:
		name = r.Include[0].Terms[0].Value
	case name == "":
		return false, errors.New("--local: can't read this machine's name (on a Mac, scutil --get LocalHostName prints it)")
	}
	m, session, err := p.readAllNodes(ctx, r, systems, otherName)
	if err != nil {
		return false, err
	}
	if session != nil {
		defer session.Close()
	}
	nodes := candidates(m, this)
	if named && slices.Contains(names(nodes), name) {
		return false, nil
	}
	if !otherName {
		node, err := this.Choose(nodes)
		switch {
		case err != nil:
			return false, fmt.Errorf("--local: %w", err)
		case node != "" && named:
			return false, fmt.Errorf("--local: this machine is the node %s of %s, not %s", node, m.Ref, name)
		case node != "":
			r.Include = []nodemap.Selector{nodemap.SelectorOf(node, "")}
			return false, nil
		case session == nil || !nodemap.IsFlake(r.Ref):
			return false, noMatch(name, m.Ref+" has no node for it", names(nodes))
		}
	}

	output := configurationsOf(this)
	configurations, err := session.NamesIn(ctx, output)
	switch {
	case err != nil:
		return false, err
	case slices.Contains(configurations, name):
	case otherName:
		return false, nil // the selection reports it
	case m.Implied:
		return false, noMatch(name, "the flake's "+output+" has no such name", configurations)
	default:
		return false, noMatch(name, "neither "+m.Ref+" nor the flake's "+output+" has that name", slices.Concat(names(nodes), configurations))
	}
	r.Ref += "#" + output
	if !named {
		r.Include = []nodemap.Selector{nodemap.SelectorOf(name, "")}
	}
	if !m.Implied || m.OnlyDefaults {
		p.notes = append(p.notes, fmt.Sprintf("%s has no node for this machine; using %s.%s without the map's settings", m.Ref, r.Ref, name))
		p.outsideMap = true
	}
	for _, layer := range p.env.Maps { // settings for the nodes of the map are not mistakes
		maps.DeleteFunc(layer.Nodes, func(node string, _ settings.Entry) bool {
			return slices.Contains(names(m.Nodes), node) && !slices.Contains(configurations, node)
		})
	}
	return m.Rollout.Ask, nil
}

// configurationsOf is the flake's output with the configurations for a kind of machine.
func configurationsOf(machine local.Machine) string {
	if machine.Mac {
		return nodemap.Macs
	}
	return nodemap.Configurations
}

// candidates are the nodes that a machine could be. One that boots both systems may have a configuration of each kind.
func candidates(m nodemap.Map, machine local.Machine) []nodemap.Node {
	return slices.DeleteFunc(slices.Clone(m.Nodes), func(n nodemap.Node) bool { return m.Implied && n.NoNixOS != machine.Mac })
}

// readAllNodes reads the settings of all nodes of the request's map; see [flake.Request] for namesOnly. The caller must
// close the session, if there is one.
func (p *Pipeline) readAllNodes(ctx context.Context, r *flake.Request, systems []givenSystem, namesOnly bool) (m nodemap.Map, session *Flake, err error) {
	if r.Ref == "" {
		m, err = environmentMap(p.env, systems, nil, nil)
	} else {
		// With one output for both readings of the map, Nix's warnings appear once.
		output := &nixOutput{p: p, shown: map[string]bool{}}
		r.Stderr = output.writer
		p.onClose(output.flush)
		question := *r
		question.Include, question.Exclude = nil, nil
		question.SettingsOnly, question.NamesOnly, question.Profiles, question.ForChange = true, namesOnly, false, false
		if session, err = p.openFlake(ctx, question); err != nil {
			return m, nil, err
		}
		// This evaluates no system, and saves the map for the reading that follows.
		if err = session.Systems(ctx, nil); err != nil {
			session.Close()
			return m, nil, err
		}
		m = session.Map
	}
	// The environment can pin host keys. Its mistakes are reported later, for the map that the run ends up using.
	m, _ = settings.Complete(m, p.env)
	return m, session, err
}

func noMatch(name, why string, known []string) error {
	text := fmt.Sprintf("--local: this machine is called %q, and %s%s", name, why, nearest.Hint(name, known))
	if known = slices.Compact(slices.Sorted(slices.Values(known))); len(known) > 0 {
		text += "\n  the names are: " + report.Some(known)
		text += "\n  if one of them is this machine, name it: --local --on NAME"
	}
	return errors.New(text)
}

// useThisMachine checks that the selection is exactly this machine's node, and makes that node local.
func (p *Pipeline) useThisMachine(ctx context.Context) error {
	selected, _ := p.Map.Chosen()
	if len(selected) != 1 {
		for _, n := range selected {
			if err := local.This().Check(n); err != nil {
				return fmt.Errorf("--local: %w", err)
			}
		}
		return UsageError{fmt.Errorf("--local needs exactly one node, but %d are selected: %s", len(selected), report.Some(names(selected)))}
	}
	n := &p.Map.Nodes[slices.Index(names(p.Map.Nodes), selected[0].Name)]
	if this := local.This(); this.Differs(*n) != "" {
		if err := p.confirmThisMachine(ctx, this, *n); err != nil {
			return err
		}
		n.Expect = this.Proof()
	}
	_, attribute, _ := strings.Cut(p.Map.Ref, "#")
	isConfiguration := p.Map.Implied || attribute == nodemap.Configurations || attribute == nodemap.Macs
	if isConfiguration {
		p.Map.Remarks = nil // they are about addresses
	}
	n.OnlyByName = !isConfiguration && !n.Local && n.Expect == (nodemap.Expect{}) && n.SSH.HostKey == ""
	if n.OnlyByName && n.Host != "" && n.Host != n.Name {
		p.notes = append(p.notes, fmt.Sprintf("the node %s has this machine's name, so --local uses it here instead of on %s", n.Name, n.Host))
	}
	n.Local, n.Origins["local"] = true, "--local"
	// Another tool's settings for ssh don't matter without it.
	n.Unhonoured = slices.DeleteFunc(slices.Clone(n.Unhonoured), func(u nodemap.Unhonoured) bool {
		return slices.Contains([]nodemap.WayOut{nodemap.OwnHost, nodemap.OwnUser, nodemap.OwnOptions, nodemap.SameConfig}, u.Unless)
	})
	if !elevates(*n) && p.Login.Elevate == nil && includesSystem(*n) && local.User() != nodemap.Root {
		n.Elevate, n.Origins["elevate"] = nodemap.Elevation{{Program: nodemap.Sudo}}, "--local"
	}
	return nil
}

// confirmThisMachine lets the operator take this machine for a node that doesn't match it, as after an installation or
// for a rename. It refuses if the node's address or proofs are another machine's, or if this machine is another node.
func (p *Pipeline) confirmThisMachine(ctx context.Context, this local.Machine, n nodemap.Node) error {
	elsewhere := n.Host != "" && n.Host != n.Name && !local.HasAddress(n.Host)
	if this.RuledOutBy(n) || elsewhere || p.Ask.ConfirmMachine == nil || (!n.Named && n.Name != this.Name()) {
		return fmt.Errorf("--local: %w", this.Check(n))
	}
	// Without a proof, the node would be reached over ssh, perhaps on another machine of that name.
	if p.Select.ForChange && this.ID == "" && local.IsCommonName(this.HostName) {
		return fmt.Errorf("--local: many machines are called %s, and this one has no /etc/machine-id; give it that file or a name of its own", this.HostName)
	}
	rival, err := p.rivalOf(ctx, this, n.Name)
	if err != nil {
		return err
	}
	if rival != "" {
		return fmt.Errorf("--local: this machine matches %s, not %s\n  to rename it, remove %[1]s from the flake, or set expect.machineId in the node %[2]s", rival, n.Name)
	}
	doubt := fmt.Sprintf("this machine is called %s, but the configuration is %s", this.Name(), n.Name)
	if n.Name == this.Name() {
		doubt = fmt.Sprintf("this machine and the configuration are both called %s, a name that many machines have", n.Name)
	}
	return p.Ask.ConfirmMachine(ctx, n.Name, doubt)
}

// rivalOf returns a node or a configuration of the flake that matches this machine and is not the chosen one; "" if none does.
func (p *Pipeline) rivalOf(ctx context.Context, this local.Machine, chosen string) (string, error) {
	nodes := p.Map.Nodes
	if p.Flake == nil {
		return this.Rival(nodes, chosen), nil
	}
	whole := p.flakeRequest() // the run itself may have read only one node, or have turned to the configurations
	m, session, err := p.readAllNodes(ctx, &whole, nil, false)
	if err != nil {
		return "", err
	}
	defer session.Close()
	configurations, err := session.NamesIn(ctx, configurationsOf(this))
	if err != nil {
		return "", err
	}
	nodes = candidates(m, this)
	for _, name := range lists.Without(configurations, names(nodes)) {
		nodes = append(nodes, nodemap.Node{Name: name})
	}
	if rival := this.Rival(nodes, chosen); rival != "" || local.IsCommonName(this.HostName) {
		return rival, nil
	}
	// A configuration's name need not be its host name.
	others := slices.DeleteFunc(slices.Clone(configurations), func(name string) bool {
		return name == chosen || slices.ContainsFunc(nodes, func(n nodemap.Node) bool { return n.Name == name && this.RuledOutBy(n) })
	})
	hostNames, err := session.HostNamesIn(ctx, configurationsOf(this), others)
	if err != nil {
		return "", fmt.Errorf("--local: can't tell whether another configuration is this machine's: %w", err)
	}
	for _, name := range others {
		if hostNames[name] != "" && (hostNames[name] == this.HostName || hostNames[name] == this.Name()) {
			return name, nil
		}
	}
	return "", nil
}

// IsAboutOwnName reports whether a verb of nixos-rebuild logs in to the machine that it runs on. A host at any other
// address may be another machine with the same name, such as a replacement.
func (p *Pipeline) IsAboutOwnName() bool {
	if p.Select.NeedsNodes == "" || !p.Select.ForChange || p.Select.TargetHost != nil || len(p.Nodes) != 1 {
		return false
	}
	n := p.Nodes[0]
	return !n.Local && n.Host == n.Name && local.This().HasNameOf(n)
}

func includesSystem(n nodemap.Node) bool {
	return slices.Contains(n.SelectedParts(), nodemap.SystemProfile)
}

// askIfNeeded turns on the question for a password if this machine wants one, and no other source has it. It finds out
// by becoming root without one, in the same way as the deploy will.
func (p *Pipeline) askIfNeeded(ctx context.Context) {
	n, user := p.Nodes[0], local.User()
	hasSource := p.passwords.Ask != nil || p.passwords.File != "" || p.env.PasswordCommand != ""
	needsRoot := p.credentials().passwords != unused && elevates(n) && includesSystem(n) && user != nodemap.Root
	inMap := !slices.ContainsFunc(n.Elevate, func(s nodemap.Stage) bool {
		_, has := s.Password.Source()
		return !has
	})
	if p.Ask.Password == nil || p.Source.Untrusted || hasSource || !needsRoot || inMap {
		return
	}
	here := remote.New(local.Open(p.Env), remote.Settings{Timeout: p.Login.SSH.CommandTimeout, Elevator: elevate.New(n.Elevate, user, nil)})
	defer here.Close()
	// The deploy reports any other failure, with advice.
	err := here.Run(ctx, remote.Script{Doing: "becoming root", Text: ":"})
	if refused, ok := errors.AsType[*remote.Error](err); ok && refused.Known.Kind == cause.PasswordWanted {
		p.passwords.Ask = p.Ask.Password
	}
}
