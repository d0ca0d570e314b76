package flake

import (
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file adds the output `nodes` to the map of another tool: its defaults and rollout to the whole map, and each entry
// to the node of its name.

// outline is what nix/contract.nix says about the output `nodes` as a whole. It is zero if the flake has no such map.
type outline struct {
	IsMap, HasSecrets bool
	// MayBeData says that it has nothing but names.
	MayBeData bool
	// MayExtend is false for a list of nodes, and for a map with a combined system or with defaults that say how to log in.
	MayExtend bool
	// Entries are the names of the nodes, and Extending those without a host, user or system of their own.
	Entries, Extending []string
}

// additions are the output `nodes`, read as a map with a node for each name that the flake knows.
type additions struct {
	document
	outline
}

// ownOutline returns the outline of the flake's output `nodes`. It asks Nix only once.
func (s *Session) ownOutline(ctx context.Context) (outline, error) {
	if s.outline == nil {
		s.outline = new(outline)
		s.outlineErr = s.query(ctx, nodemap.Attribute, readingOf(nodemap.Attribute)+".outline", s.outline)
	}
	return *s.outline, s.outlineErr
}

var nodeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// readAdditions sets the request's additions, given Nix's answer about another tool's map. They have a node for each of the
// other map's nodes, and for each further configuration, because modules depend on the node.
func (s *Session) readAdditions(ctx context.Context, answer []byte) error {
	flake, attribute, isFlake := strings.Cut(s.request.Ref, "#")
	if s.request.additions != nil || !isFlake || s.request.hive || attribute == nodemap.Attribute {
		return nil
	}
	own, err := s.ownOutline(ctx)
	if stopped(err) { // any other error only gets a warning, because the operator has named a map that works
		return err
	}
	// An entry that stands alone must not replace a node of the map that the operator has named.
	wouldReplace := !s.request.ownMapLists && len(own.Extending) < len(own.Entries)
	if !own.MayExtend || wouldReplace {
		return nil
	}
	configurations, _ := s.namesIn(ctx, nodemap.Configurations) // the other map may not need them, so they needn't evaluate
	names := slices.Clone(configurations)
	for _, name := range gjson.GetBytes(answer, "nodes.#.name").Array() {
		names = append(names, name.Str)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !nodeName.MatchString(name) })
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	if len(names) == 0 {
		return nil // the other map reports that it has no nodes
	}

	ours := Session{Evaluator: s.Evaluator, answers: s.answers, request: s.request}
	ours.request.impliedNodes, ours.request.configurations = names, &configurationNames{names}
	ours.about(flake, nodemap.Attribute)
	defer s.about(flake, attribute)
	ours.request.Include, ours.request.Exclude, ours.request.Combined = nil, nil, false
	doc, err := ours.readAnswer(ctx)
	if err != nil {
		return err
	}
	s.evaluations += ours.evaluations
	s.request.additions, s.Map.Additions = &additions{doc, own}, ours.request.Ref
	return nil
}

// namesOtherNodes reports whether a setting may refer to a node that isn't selected, whose settings are then needed too.
func (a *additions) namesOtherNodes() bool {
	refers := func(n nodemap.Node) bool { return len(n.DependsOn) > 0 || n.Deploy.Builder() != "" }
	return a != nil && (a.Defaults.Deploy.Builder() != "" || slices.ContainsFunc(a.Nodes, refers))
}

// withAdditions is another tool's map with the request's additions, and with the nodes and configurations that it lacks.
func (doc document) withAdditions(r Request) document {
	add := r.additions
	doc.Defaults, doc.Rollout, doc.Recipients = add.Defaults, add.Rollout, add.Recipients
	theirs, defaulted := doc.Nodes, add.withoutSystem()
	var unlisted []nodemap.Node
	doc.Nodes, doc.Ordered = nil, add.Ordered
	for i, n := range add.Nodes {
		j := slices.IndexFunc(theirs, func(other nodemap.Node) bool { return other.Name == n.Name })
		isEntry := slices.Contains(add.Entries, n.Name)
		isTheirs := j >= 0 && (!isEntry || slices.Contains(add.Extending, n.Name))
		switch {
		case isTheirs && isEntry:
			n = extended(theirs[j], n, gjson.GetBytes(add.answer, "nodes."+strconv.Itoa(i)).Raw)
		case isTheirs:
			n = withModules(theirs[j], n)
		case slices.Contains(defaulted, n.Name):
			doc.Problems = append(doc.Problems, finding{Configuration: n.Name})
		default:
			doc.withOwnSystem = append(doc.withOwnSystem, n.Name)
		}
		if !isTheirs {
			delete(doc.Theirs.Nodes, n.Name)
		}
		if r.ownMapLists && isEntry || !r.ownMapLists && isTheirs {
			doc.Nodes = append(doc.Nodes, n)
			continue
		}
		// A rollback or a retry treats one that its run has changed like any manual node.
		n.Outside = !r.ForChange || !slices.Contains(r.Mentioned, n.Name)
		n.Manual = true
		unlisted = append(unlisted, n)
	}
	doc.Nodes = append(doc.Nodes, unlisted...)
	return doc
}

// extended is another tool's node with the entry of its name, which Nix has also given as JSON. The settings that have an
// origin stay apart until package settings combines them.
func extended(n, entry nodemap.Node, written string) nodemap.Node {
	n = withModules(n, entry)
	n.Extension = &entry
	n.Tags = union(n.Tags, entry.Tags)
	n.DependsOn = union(n.DependsOn, entry.DependsOn)
	n.IgnoreUnits = union(n.IgnoreUnits, entry.IgnoreUnits)
	// Only the JSON tells `false` from a field that isn't set. It has been decoded before, so this can't fail.
	_ = json.Unmarshal([]byte(written), &struct{ Local, Optional, Manual, Expect any }{&n.Local, &n.Optional, &n.Manual, &n.Expect})
	return n
}

func union(first, second []string) []string {
	return slices.Concat(first, slices.DeleteFunc(slices.Clone(second), func(item string) bool { return slices.Contains(first, item) }))
}

// withModules gives another tool's node the modules of its namesake in the additions. Of two modules with one name,
// the entry's wins over the node's, and the node's over a shared one.
func withModules(n, added nodemap.Node) nodemap.Node {
	own := slices.Clone(n.Modules)
	n.Modules, n.Needs = nil, slices.Concat(n.Needs, added.Needs)
	for _, m := range added.Modules {
		isNamesake := func(other nodemap.Module) bool { return other.Name == m.Name }
		if !strings.HasPrefix(m.Place, "defaults.") || !slices.ContainsFunc(own, isNamesake) {
			n.Modules = append(n.Modules, m)
			own = slices.DeleteFunc(own, isNamesake)
		}
	}
	n.Modules = append(n.Modules, own...)
	return n
}
