package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// This file reads a flake's fleet: its output `nodes`, another tool's map, or the one over the other. Package layer has the rule.

// outline is what nix/contract.nix says about a map of ours as a whole.
type outline struct {
	// StandsAlone is [layer.Alone], and IsEmpty says that the map has neither nodes nor settings.
	StandsAlone, IsEmpty bool
	// NeedsNames says that it has settings for which Nix must know all nodes: shared modules, or an order.
	NeedsNames bool
	Entries    map[string]layer.Entry
}

// shape says what an output is, given the error from reading it.
func (doc document) shape(err error) layer.Shape {
	switch {
	case lacks(err, nodemap.Attribute):
		return layer.Absent
	case err != nil:
		return layer.Broken
	case doc.Theirs.Unrelated != "":
		return layer.Unrelated
	case doc.Theirs.Tool != "":
		return layer.ToolMap
	case doc.Outline.StandsAlone:
		return layer.Alone
	}
	return layer.Entries
}

// readFleet reads the fleet of a command that names `nodes`, another tool's output, or no output.
func (s *Session) readFleet(ctx context.Context, flake, named string) (theirs document, err error) {
	ours, oursErr := s.readOutput(ctx, flake, nodemap.Attribute)
	shape := ours.shape(oursErr)
	var others []string
	if shape != layer.Broken { // each question would fail in the same way
		if others, err = s.otherOutputs(ctx); err != nil {
			return document{}, err
		}
	}
	s.request.AllSettings = s.request.AllSettings || shape == layer.Entries && ours.namesOtherNodes()
	if shape == layer.Entries && ours.asksForRemoteEval() { // a head start of the other map couldn't see that
		s.mayStartEarly = false
	}
	s.choice = layer.Choose(named, shape, others, func(output string) layer.Shape {
		theirs, err = s.readOutput(ctx, flake, output)
		isCopy := ours.OnlyConfigurations && slices.ContainsFunc(ours.Nodes, func(n nodemap.Node) bool { return theirs.has(n.Name) })
		if isCopy && theirs.shape(err) == layer.ToolMap {
			return layer.Copied
		}
		return theirs.shape(err)
	})
	s.namesTheirs = layer.IsTheirs(named)
	switch s.choice.Map {
	case "":
		return s.readImplied(ctx, flake)
	case nodemap.Attribute:
		s.about(flake, nodemap.Attribute)
		if oursErr != nil {
			return document{}, oursErr
		}
		doc, err := s.complete(ctx, ours, s.request)
		if named == "" {
			s.warnOfConfigurations(doc)
		}
		return doc, err
	}
	if err != nil {
		return document{}, err
	}
	if s.choice.Unused != "" {
		s.remark("using %s#%s; the flake also has %[1]s#%[3]s", flake, s.choice.Map, s.choice.Unused)
	}
	if named == "" && shape == layer.Unrelated {
		s.remark("the flake's `%s` is not a node map", nodemap.Attribute)
	}
	if !s.choice.Layered { // the request's extra nodes still need a layer
		ours = document{ref: flake + "#" + nodemap.Attribute}
	}
	if s.choice.Layered || s.request.Extra != nil {
		if s.layer, err = s.readLayer(ctx, ours, theirs); err != nil {
			return document{}, err
		}
	}
	return s.complete(ctx, theirs, s.request)
}

// namesOtherNodes reports whether a setting may refer to a node that isn't selected, whose settings are then needed too.
func (doc document) namesOtherNodes() bool {
	refers := func(n nodemap.Node) bool { return len(n.DependsOn) > 0 || n.Deploy.Builder() != "" }
	return doc.Defaults.Deploy.Builder() != "" || slices.ContainsFunc(doc.Nodes, refers)
}

// asksForRemoteEval reports whether another machine may have to evaluate any node.
func (doc document) asksForRemoteEval() bool {
	asks := func(n nodemap.Node) bool { return n.Deploy.EvaluatesRemotely() }
	return doc.Defaults.Deploy.EvaluatesRemotely() || slices.ContainsFunc(doc.Nodes, asks)
}

// readLayer returns the output `nodes` with a node for each of the other map's. The error has its mistakes.
func (s *Session) readLayer(ctx context.Context, ours, theirs document) (*document, error) {
	names := slices.Concat(s.request.Extra, nodemap.Names(theirs.Nodes))
	entries := ours.Outline.Entries
	ours, err := s.withNodes(ctx, ours, names)
	if err != nil {
		return nil, err
	}
	ours.Outline.Entries = entries
	ours.Problems = slices.DeleteFunc(ours.Problems, func(f finding) bool { return theirs.has(f.Configuration) || theirs.has(f.UnlessTheirs) })
	left, err := s.unresolved(ctx, ours.Problems)
	if err != nil {
		return nil, err
	}
	for _, node := range gjson.GetBytes(ours.answer, "nodes").Array() {
		name := node.Get("name").Str
		if entry, found := entries[name]; found {
			entry.Written = json.RawMessage(node.Raw)
			entry.IsLeftover = slices.Contains(withoutSystem(left), name) && nearest.Word(name, mapFields) == ""
			entries[name] = entry
		}
	}
	ours.Problems = slices.DeleteFunc(ours.Problems, func(f finding) bool { return entries[cmp.Or(f.Configuration, f.UnlessTheirs)].IsLeftover })
	problems, err := s.problemsOf(ctx, ours)
	if err == nil && len(problems) > 0 {
		err = &MapError{Ref: ours.ref, Problems: problems}
	}
	return &ours, err
}

// withNodes returns a map of ours with an empty node for each of the names that it lacks.
func (s *Session) withNodes(ctx context.Context, doc document, names []string) (document, error) {
	if doc.Outline.NeedsNames || slices.ContainsFunc(names, func(name string) bool { return !schema.Matches("name", name) }) {
		r := s.request
		r.Ref, r.impliedNodes = doc.ref, names
		return s.readAnswer(ctx, r)
	}
	if doc.OnlyDefaults {
		doc.Problems = slices.DeleteFunc(doc.Problems, func(f finding) bool { return f.Path == "" || f.Path == nodemap.Attribute })
	}
	for _, name := range names {
		if !doc.has(name) {
			doc.Nodes = append(doc.Nodes, nodemap.Node{Name: name})
			doc.Problems = append(doc.Problems, finding{Configuration: name})
		}
	}
	slices.SortFunc(doc.Nodes, func(a, b nodemap.Node) int { return strings.Compare(a.Name, b.Name) })
	return doc, nil
}

// complete gives a map what it takes from other outputs, checks it, and selects the nodes of a request.
func (s *Session) complete(ctx context.Context, doc document, r Request) (document, error) {
	// An empty map under another name is rather a filter that has matched nothing.
	if doc.OnlyDefaults && (!doc.Outline.IsEmpty || strings.HasSuffix(doc.ref, "#"+nodemap.Attribute)) {
		names, err := s.NamesIn(ctx, nodemap.Configurations)
		if len(names) > 0 {
			s.Map.Implied, s.Map.OnlyDefaults = true, true
			doc, err = s.withNodes(ctx, doc, names)
		}
		if err != nil {
			return document{}, err
		}
	}
	problems, err := s.problemsOf(ctx, doc)
	if err != nil {
		return document{}, err
	}
	doc.defaulted = withoutSystem(doc.Problems)
	if s.layer != nil {
		if doc, err = doc.under(*s.layer, s.namesTheirs); err != nil {
			return document{}, err
		}
	}
	doc.Theirs.AddProfileTags(doc.Nodes)
	return doc.chosen(r, problems)
}

// under returns another tool's map with the output `nodes` over it.
func (doc document) under(ours document, namesTheirs bool) (document, error) {
	fleet := layer.Merge(doc.Nodes, ours.Nodes, ours.Outline.Entries, doc.ref, namesTheirs)
	var problems []settings.Problem
	for _, p := range fleet.Problems {
		place := strings.TrimSuffix(schema.Location([]string{"nodes", p.Node})+"."+p.Field, ".")
		problems = append(problems, problem{place, p.Text}.of(ours.ref))
	}
	if len(problems) > 0 {
		return document{}, &MapError{Ref: ours.ref, Problems: problems}
	}
	doc.Defaults, doc.Rollout, doc.Recipients, doc.Ordered = ours.Defaults, ours.Rollout, ours.Recipients, ours.Ordered
	doc.Nodes, doc.defaulted, doc.grows = fleet.Nodes, withoutSystem(ours.Problems), fleet.Grows
	doc.apart, doc.inBoth = lists.Without(fleet.Own, doc.defaulted), fleet.InBoth
	return doc, nil
}
