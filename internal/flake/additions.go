package flake

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// This file adds the output `nodes` to the map of another tool, if it has settings but no nodes.

// isAddition is the Nix function that recognises such an output. Defaults that say how to log in are meant for the flake's
// configurations instead, because the other map has logins of its own.
const isAddition = `v: builtins.isAttrs v && (v ? rollout || v ? defaults)
  && builtins.attrNames (builtins.removeAttrs v [ "rollout" "defaults" "recipients" ]) == [ ]
  && builtins.elem (v.defaults.ssh or null) [ null { } ] && v.defaults.elevate or null == null`

// hasAdditions reports whether the flake has such an output. It asks Nix only once.
func (s *Session) hasAdditions(ctx context.Context) (bool, error) {
	if s.adds != nil {
		return *s.adds, nil
	}
	answer := s.recalled(isAddition)
	if answer == nil {
		flake, _, _ := strings.Cut(s.request.Ref, "#")
		asking := Session{Evaluator: s.Evaluator, request: s.request}
		asking.request.Ref, asking.request.Stderr = flake+"#"+nodemap.Attribute, nil
		result, err := asking.eval(ctx, child.Command{}, "--json", "--apply", isAddition)
		if err != nil && !lacks(err, nodemap.Attribute) {
			return false, &MapError{Ref: asking.request.Ref, Cause: err}
		}
		answer = result.Stdout
		s.remember(isAddition, gjson.ParseBytes(answer).Bool())
	}
	s.adds = new(gjson.ParseBytes(answer).Bool())
	return *s.adds, nil
}

var nodeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// readAdditions sets the request's additions, given Nix's answer about another tool's map. They are read as a map with
// a node for each of the other map's nodes, and for each further configuration, because modules depend on the node.
func (s *Session) readAdditions(ctx context.Context, answer []byte) error {
	flake, attribute, isFlake := strings.Cut(s.request.Ref, "#")
	if s.request.additions != nil || !isFlake || s.request.hive || attribute == nodemap.Attribute {
		return nil
	}
	adds, err := s.hasAdditions(ctx)
	if err != nil && !stopped(err) { // the operator has named a map that works
		s.adds = new(false)
		s.warn("ignoring %s#%s, which doesn't evaluate", flake, nodemap.Attribute)
		return nil
	}
	if !adds {
		return err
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
	s.request.additions, s.Map.Additions = &doc, ours.request.Ref
	return nil
}

// withAdditions is another tool's map with the request's additions, and with the configurations that it lacks.
func (doc document) withAdditions(r Request) document {
	doc.Defaults, doc.Rollout, doc.Recipients = r.additions.Defaults, r.additions.Rollout, r.additions.Recipients
	for _, added := range r.additions.Nodes {
		i := slices.IndexFunc(doc.Nodes, func(n nodemap.Node) bool { return n.Name == added.Name })
		if i >= 0 {
			doc.Nodes[i].Modules = withSharedModules(doc.Nodes[i].Modules, added.Modules)
			doc.Nodes[i].Needs = slices.Concat(doc.Nodes[i].Needs, added.Needs)
			continue
		}
		// A rollback or a retry treats one that its run has changed like any manual node.
		added.Outside = !r.ForChange || !slices.Contains(r.Mentioned, added.Name)
		added.Manual, added.SharesSecrets = true, true
		doc.Nodes = append(doc.Nodes, added)
		doc.Problems = append(doc.Problems, finding{Configuration: added.Name})
	}
	return doc
}

// withSharedModules puts the shared modules that a node doesn't configure itself in front of its own ones.
func withSharedModules(own, shared []nodemap.Module) []nodemap.Module {
	shared = slices.DeleteFunc(slices.Clone(shared), func(m nodemap.Module) bool {
		return slices.ContainsFunc(own, func(other nodemap.Module) bool { return other.Name == m.Name })
	})
	return append(shared, own...)
}

// noteOutside names the selected configurations that another tool's map lacks.
func (s *Session) noteOutside() {
	for _, n := range s.Map.Nodes {
		if n.Selected && s.Map.Additions != "" && slices.Contains(s.defaulted, n.Name) && !s.request.NoSSH {
			s.remark("%s is not in %s, so its name is its default address", n.Name, s.Map.Ref)
		}
	}
}
