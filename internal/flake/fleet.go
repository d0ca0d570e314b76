package flake

import (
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

func (doc document) shape() layer.Shape {
	switch {
	case doc.answer == nil:
		return layer.Absent
	case doc.Theirs.Unrelated != "":
		return layer.Unrelated
	case doc.Theirs.Tool != "" || doc.Outline.StandsAlone:
		return layer.Alone
	}
	return layer.Entries
}

// readFleet reads the fleet of a command that names `nodes`, another tool's output, or no output. An output that fails to
// evaluate is an error: without it, the same names may lead to other hosts.
func (s *Session) readFleet(ctx context.Context, flake, named string) (document, error) {
	ours, err := s.readOutput(ctx, flake, nodemap.Attribute)
	if err != nil && (named == nodemap.Attribute || !lacks(err, nodemap.Attribute)) {
		return document{}, err
	}
	others, err := s.otherOutputs(ctx)
	if err != nil {
		return document{}, err
	}
	return s.readChosen(ctx, flake, named, ours, others)
}

// readChosen goes on with the output `nodes` and the flake's outputs for other tools.
func (s *Session) readChosen(ctx context.Context, flake, named string, ours document, others []string) (document, error) {
	choice := layer.Choose(named, ours.shape(), others)
	s.name = choice.Name
	if choice.Unused != "" {
		s.remark("using %s#%s; the flake also has %[1]s#%[3]s", flake, choice.Theirs, choice.Unused)
	}
	switch {
	case choice.Theirs == "" && !choice.Ours:
		return s.readImplied(ctx, flake)
	case choice.Theirs == "":
		s.about(flake, nodemap.Attribute)
		doc, err := s.complete(ctx, ours)
		if named == "" {
			s.warnOfConfigurations(doc)
		}
		return doc, err
	case named == "" && ours.shape() == layer.Unrelated:
		s.remark("the flake's `%s` is not a node map", nodemap.Attribute)
	}
	if choice.Ours && ours.namesOtherNodes() {
		s.request.AllSettings = true
	}
	theirs, err := s.readOutput(ctx, flake, choice.Theirs)
	// Flakes for other tools keep such a copy of their configurations for other purposes.
	isCopy := ours.OnlyConfigurations && slices.ContainsFunc(ours.Nodes, func(n nodemap.Node) bool { return theirs.has(n.Name) })
	isOursOrEmpty := theirs.Theirs.Tool == "" && theirs.Theirs.Unrelated == ""
	switch {
	case err != nil:
		return document{}, err
	case isOursOrEmpty && choice.Ours && !layer.IsTheirs(named):
		return s.readChosen(ctx, flake, named, ours, others[1:])
	case isOursOrEmpty && ours.shape() != layer.Absent:
		s.name = choice.Theirs
	case !choice.Ours && s.request.Extra != nil:
		ours = document{ref: flake + "#" + nodemap.Attribute}
		fallthrough
	case theirs.Theirs.Tool != "" && choice.Ours && !(isCopy && layer.IsTheirs(named)):
		if s.layer, err = s.readLayer(ctx, ours, theirs); err != nil {
			return document{}, err
		}
		s.namesTheirs = layer.IsTheirs(named)
	}
	return s.complete(ctx, theirs)
}

// namesOtherNodes reports whether a setting may refer to a node that isn't selected, whose settings are then needed too.
func (doc document) namesOtherNodes() bool {
	refers := func(n nodemap.Node) bool { return len(n.DependsOn) > 0 || n.Deploy.Builder() != "" }
	return doc.Defaults.Deploy.Builder() != "" || slices.ContainsFunc(doc.Nodes, refers)
}

// readLayer returns the output `nodes` with a node for each of the other map's. The error has its mistakes.
func (s *Session) readLayer(ctx context.Context, ours, theirs document) (*document, error) {
	names := slices.Clone(s.request.Extra)
	for _, n := range theirs.Nodes {
		names = append(names, n.Name)
	}
	entries := ours.Outline.Entries
	ours, err := s.withNodes(ctx, ours, names)
	if err != nil {
		return nil, err
	}
	ours.Outline.Entries = entries
	for _, node := range gjson.GetBytes(ours.answer, "nodes").Array() {
		if entry, found := entries[node.Get("name").Str]; found {
			entry.Written = json.RawMessage(node.Raw)
			entries[node.Get("name").Str] = entry
		}
	}
	ours.Problems = slices.DeleteFunc(ours.Problems, func(f finding) bool { return theirs.has(f.Configuration) || theirs.has(f.UnlessTheirs) })
	problems, err := s.problemsOf(ctx, ours)
	if len(problems) > 0 {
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

// complete gives a map what it takes from other outputs, checks it, and selects the nodes of the request.
func (s *Session) complete(ctx context.Context, doc document) (document, error) {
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
	doc.defaulted = doc.withoutSystem()
	if s.layer != nil {
		if doc, err = doc.under(*s.layer, s.namesTheirs); err != nil {
			return document{}, err
		}
	}
	doc.Theirs.AddProfileTags(doc.Nodes)
	return doc.chosen(s.request, problems)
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
	doc.Nodes, doc.defaulted, doc.grows = fleet.Nodes, ours.withoutSystem(), fleet.Grows
	doc.apart, doc.inBoth = lists.Without(fleet.Own, doc.defaulted), fleet.InBoth
	return doc, nil
}
