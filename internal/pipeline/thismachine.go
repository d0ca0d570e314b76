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
	"github.com/deploy-ssh/deploy-ssh/internal/remote/elevate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the steps of --local: finding this machine's node, checking it, and becoming root here.

// selectThisMachine makes a request select this machine's node. If the flake's map has no such node, the request turns
// to the configuration that has this machine's name.
func (p *Pipeline) selectThisMachine(ctx context.Context, r *flake.Request, systems []givenSystem) error {
	this := local.This()
	name, named := this.Name(), r.Include != nil
	if named && !slices.ContainsFunc(r.Include, func(s nodemap.Selector) bool { return s.IsName() && s.Terms[0].Value == name }) {
		return nil // useThisMachine checks the operator's choice
	}
	if name == "" {
		return errors.New("--local: can't read this machine's name (on a Mac, scutil --get LocalHostName prints it)")
	}
	output := nodemap.Configurations
	if this.Mac {
		output = nodemap.Macs
	}
	m, session, err := p.readAllNodes(ctx, r, systems)
	if err != nil {
		return err
	}
	if session != nil {
		defer session.Close()
	}
	nodes := m.Nodes
	if m.Implied { // a machine that boots both systems may have a configuration of each kind
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return n.NoNixOS != this.Mac })
	}
	if named && slices.Contains(names(nodes), name) {
		return nil
	}
	node, err := this.Choose(nodes)
	switch {
	case err != nil:
		return fmt.Errorf("--local: %w", err)
	case node != "" && named:
		return fmt.Errorf("--local: this machine is the node %s of %s, not %s", node, m.Ref, name)
	case node != "":
		r.Include = []nodemap.Selector{nodemap.SelectorOf(node, "")}
		return nil
	case session == nil || !nodemap.IsFlake(r.Ref):
		return noMatch(name, m.Ref+" has no node for it", names(nodes))
	}

	configurations, err := session.NamesIn(ctx, output)
	switch {
	case err != nil:
		return err
	case !slices.Contains(configurations, name) && m.Implied:
		return noMatch(name, "the flake's "+output+" has no such name", configurations)
	case !slices.Contains(configurations, name):
		return noMatch(name, "neither "+m.Ref+" nor the flake's "+output+" has that name", slices.Concat(names(nodes), configurations))
	}
	r.Ref += "#" + output
	if !named {
		r.Include = []nodemap.Selector{nodemap.SelectorOf(name, "")}
	}
	if !m.Implied || m.OnlyDefaults {
		p.notes = append(p.notes, fmt.Sprintf("%s has no node for this machine; using %s.%s without the map's settings", m.Ref, r.Ref, name))
		p.NoSecrets = true // a node with another name may have placed some here, and a configuration alone would remove them
	}
	for _, layer := range p.env.Maps { // settings for the nodes of the map are not mistakes
		maps.DeleteFunc(layer.Nodes, func(node string, _ settings.Entry) bool {
			return slices.Contains(names(m.Nodes), node) && !slices.Contains(configurations, node)
		})
	}
	return nil
}

// readAllNodes reads the settings of all nodes of the request's map. The caller must close the session, if there is one.
func (p *Pipeline) readAllNodes(ctx context.Context, r *flake.Request, systems []givenSystem) (m nodemap.Map, session *Flake, err error) {
	if r.Ref == "" {
		m, err = environmentMap(p.env, systems, nil, nil)
	} else {
		// With one output for both readings of the map, Nix's warnings appear once.
		output := &nixOutput{p: p, shown: map[string]bool{}}
		r.Stderr = output.writer
		p.onClose(output.flush)
		question := *r
		question.Include, question.Exclude = nil, nil
		question.SettingsOnly, question.Profiles, question.ForChange = true, false, false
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
		text += "\n  if one of them is this machine, give it a node in the map with expect.machineId or expect.hostName"
	}
	return errors.New(text)
}

// useThisMachine checks that the selection is exactly this machine's node, and makes that node local.
func (p *Pipeline) useThisMachine() error {
	selected, _ := p.Map.Chosen()
	for _, n := range selected {
		if err := local.This().Check(n); err != nil {
			return fmt.Errorf("--local: %w", err)
		}
	}
	if len(selected) != 1 {
		return UsageError{fmt.Errorf("--local needs exactly one node, but %d are selected: %s", len(selected), report.Some(names(selected)))}
	}
	_, attribute, _ := strings.Cut(p.Map.Ref, "#")
	isConfiguration := p.Map.Implied || attribute == nodemap.Configurations || attribute == nodemap.Macs
	if isConfiguration {
		p.Map.Remarks = nil // they are about addresses
	}
	n := &p.Map.Nodes[slices.Index(names(p.Map.Nodes), selected[0].Name)]
	n.OnlyByName = !isConfiguration && !n.Local && n.Expect == (nodemap.Expect{}) && n.SSH.HostKey == ""
	if n.OnlyByName && n.Host != "" && n.Host != n.Name {
		p.notes = append(p.notes, fmt.Sprintf("the node %s has this machine's name, so --local uses it here instead of on %s", n.Name, n.Host))
	}
	n.Local = true
	// Another tool's settings for ssh don't matter without it.
	n.Unhonoured = slices.DeleteFunc(slices.Clone(n.Unhonoured), func(u nodemap.Unhonoured) bool {
		return slices.Contains([]nodemap.WayOut{nodemap.OwnHost, nodemap.OwnUser, nodemap.OwnOptions, nodemap.SameConfig}, u.Unless)
	})
	if !elevates(*n) && p.Elevate == nil && includesSystem(*n) && local.User() != nodemap.Root {
		n.Elevate, n.Origins["elevate"] = nodemap.Elevation{{Program: nodemap.Sudo}}, "--local"
	}
	return nil
}

func includesSystem(n nodemap.Node) bool {
	return slices.Contains(n.SelectedParts(), nodemap.SystemProfile)
}

// askIfNeeded turns on the question for a password if this machine wants one, and no other source has it. It finds out
// by becoming root without one, in the same way as the deploy will.
func (p *Pipeline) askIfNeeded(ctx context.Context) {
	n, user := p.Nodes[0], local.User()
	hasSource := p.Passwords.Ask != nil || p.Passwords.File != "" || p.env.PasswordCommand != ""
	needsRoot := p.BecomesRoot && elevates(n) && includesSystem(n) && user != nodemap.Root
	inMap := !slices.ContainsFunc(n.Elevate, func(s nodemap.Stage) bool {
		_, has := s.Password.Source()
		return !has
	})
	if p.AskPassword == nil || p.Untrusted || hasSource || !needsRoot || inMap {
		return
	}
	here := remote.New(local.Open(p.Env), remote.Settings{Timeout: p.SSH.CommandTimeout, Elevator: elevate.New(n.Elevate, user, nil)})
	defer here.Close()
	// The deploy reports any other failure, with advice.
	err := here.Run(ctx, remote.Script{Doing: "becoming root", Text: ":"})
	if refused, ok := errors.AsType[*remote.Error](err); ok && refused.Known.Kind == cause.PasswordWanted {
		p.Passwords.Ask = p.AskPassword
	}
}
