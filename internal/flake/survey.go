package flake

import (
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file looks at the other maps in a repository, so that none of their nodes, settings or secrets is lost in silence.

// SurveyOtherMaps says what the session's map leaves out of them, and decides which nodes share their hosts' secrets with
// them. With details, it adds the remarks that are meant for the verbs that describe a map.
func (s *Session) SurveyOtherMaps(ctx context.Context, details bool) {
	if s.request.inFile() {
		return
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	// A rival is an unused map that may declare secrets. Its names prove nothing, because it can call the same host anything.
	hasHive, hasRival := s.surveyFiles(ctx)
	if hasHive && details && s.Map.ListsOwnNodes() {
		s.remark("%s ignores the addresses, logins and keys in %s", s.Map.Ref, nodemap.Hive)
	}
	if flake, _, _ := strings.Cut(s.request.Ref, "#"); !s.request.hive {
		ownIsRival := s.surveyOwnMap(ctx, flake, details)
		hasRival = s.surveyToolMaps(ctx, flake, details) || ownIsRival
	}
	for i, n := range s.Map.Nodes {
		isBesideToolsMap := s.Map.Tool != "" && n.Theirs == nil
		s.Map.Nodes[i].SharesSecrets = hasHive || hasRival || isBesideToolsMap
	}
}

// surveyOwnMap says so if the output `nodes` doesn't apply, and reports whether it is a rival.
func (s *Session) surveyOwnMap(ctx context.Context, flake string, details bool) bool {
	ref := flake + "#" + nodemap.Attribute
	if s.Map.DefaultsRef() == ref {
		return false
	}
	isExpected := details || !s.Map.ListsOwnNodes() // people don't expect it to apply to another map of ours
	own, err := s.ownOutline(ctx)
	switch {
	case isExpected && err != nil:
		s.warn("ignoring %s, which doesn't evaluate", ref)
	case isExpected && own.IsMap:
		s.warn("the settings in %s don't apply to %s", ref, s.Map.Ref)
	}
	return err != nil || own.HasSecrets
}

// surveyToolMaps compares the nodes with those of the flake's maps for other tools, and reports whether one of these is a rival.
func (s *Session) surveyToolMaps(ctx context.Context, flake string, details bool) bool {
	outputs, err := s.otherOutputs(ctx, flake)
	if err != nil {
		return true
	}
	namesEachNode := s.request.Include != nil && !slices.ContainsFunc(s.request.Include, func(one nodemap.Selector) bool { return !one.IsName() })
	if s.Map.Ref == flake+"#"+nodemap.Attribute && s.Map.ListsOwnNodes() && !namesEachNode && len(outputs) > 0 {
		s.noteLeftOut(ctx, flake, outputs[0])
	}
	if clan, err := s.namesIn(ctx, clanInternals); err != nil || len(clan) > 0 {
		outputs = append(slices.Clip(outputs), clanOutput)
	}
	for _, output := range slices.CompactFunc(slices.Clone(outputs), sameMap) {
		if !details || !s.Map.ListsOwnNodes() {
			break
		}
		if alone, _ := s.split(ctx, output, func(n nodemap.Node) bool { return n.Selected && n.Theirs == nil }); len(alone) > 0 {
			s.remark("%s ignores the address, login, secrets and other settings of %s in %s#%s", s.Map.Ref, strings.Join(alone, ", "), flake, output)
		}
	}
	_, used, _ := strings.Cut(s.Map.ToolRef, "#")
	return slices.ContainsFunc(outputs, func(output string) bool { return !sameMap(output, strings.TrimPrefix(used, ".")) })
}

// noteLeftOut names the nodes of another tool's map that the output `nodes` doesn't list.
func (s *Session) noteLeftOut(ctx context.Context, flake, output string) {
	_, unlisted := s.split(ctx, output, func(n nodemap.Node) bool { return !n.Outside })
	if len(unlisted) == 0 {
		return
	}
	remedy := "add it to the map with its host and login"
	if own, _ := s.ownOutline(ctx); own.MayExtend {
		remedy = "add nodes." + nixAttribute(unlisted[0]) + " = { };"
	}
	s.remark("%s leaves out %s of %s#%s; to include a node, %s", s.Map.Ref, strings.Join(unlisted, ", "), flake, output, remedy)
}

// sameMap reports whether two outputs are the same map, as a raw hive and an evaluated one are.
func sameMap(a, b string) bool {
	hives := []string{evaluatedHive, rawHive}
	return a == b || slices.Contains(hives, a) && slices.Contains(hives, b)
}

// split divides the names in another tool's map by whether the session has a matching node of that name.
func (s *Session) split(ctx context.Context, output string, matches func(nodemap.Node) bool) (matching, others []string) {
	names, _ := s.nodesOf(ctx, output) // a map that stands alone doesn't need the other one to evaluate
	for _, name := range names {
		if slices.ContainsFunc(s.Map.Nodes, func(n nodemap.Node) bool { return n.Name == name && matches(n) }) {
			matching = append(matching, name)
		} else {
			others = append(others, name)
		}
	}
	return matching, others
}
