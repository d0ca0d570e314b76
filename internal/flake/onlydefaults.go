package flake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file reads a map that has `defaults` or `rollout` but no nodes, and so applies to all of the flake's NixOS configurations.
// The expression that reads a map can't see those, so the map is read a second time, with their names as its nodes.

// onlyDefaults is the question under which the cache remembers such a map.
const onlyDefaults = "does the map have only defaults?"

var errOnlyDefaults = errors.New("the map has only defaults")

// checkOnlyDefaults returns errOnlyDefaults if Nix's answer is about such a map, and the flake has nodes for it.
func (s *Session) checkOnlyDefaults(ctx context.Context, answer []byte) error {
	if !gjson.GetBytes(answer, "onlyDefaults").Bool() {
		return nil
	}
	known, err := s.configurations(ctx)
	if known == nil {
		return err
	}
	if err != nil || len(known.names) == 0 {
		if extended, other := s.extendedMaps(ctx); len(extended) == 0 {
			return cmp.Or(err, other)
		}
	}
	s.remember(onlyDefaults, true)
	return errOnlyDefaults
}

// extendedMaps returns the maps of other tools if the session's map only adds settings to them; see additions.go.
func (s *Session) extendedMaps(ctx context.Context) ([]string, error) {
	flake, attribute, _ := strings.Cut(s.request.Ref, "#")
	if attribute != nodemap.Attribute {
		return nil, nil
	}
	if adds, err := s.hasAdditions(ctx); !adds {
		return nil, err
	}
	return s.otherOutputs(ctx, flake)
}

// readOnlyDefaults reads the map of another tool that gets these settings, or else the map with an empty node for each configuration.
func (s *Session) readOnlyDefaults(ctx context.Context) (document, error) {
	flake, _, _ := strings.Cut(s.request.Ref, "#")
	extended, err := s.extendedMaps(ctx)
	if err != nil {
		return document{}, err
	}
	if len(extended) > 0 {
		return s.readOtherMap(ctx, flake, extended)
	}
	if s.request.impliedNodes, err = s.namesIn(ctx, nodemap.Configurations); err != nil {
		return document{}, err
	}
	s.Map.Implied, s.Map.OnlyDefaults = true, true
	others, othersErr := s.otherOutputs(ctx, flake)
	if len(others) > 0 {
		s.remark("%s ignores the addresses and users in %s#%s; to use them, name that map", s.request.Ref, flake, others[0])
	}
	clan, clanErr := s.namesIn(ctx, clanInternals)
	mayHaveOtherMap := len(others) > 0 || len(clan) > 0 || othersErr != nil || clanErr != nil
	doc, err := s.readAnswer(ctx)
	for i := range doc.Nodes {
		doc.Nodes[i].SharesSecrets = mayHaveOtherMap
	}
	return doc, err
}

// mapValue is the expression for the map, given the attribute's value as `value`.
func (r Request) mapValue() string {
	if r.inFile() && !r.OnlyMaps {
		return r.fileMapValue()
	}
	if r.impliedNodes == nil {
		return "value"
	}
	return fmt.Sprintf("(value // { nodes = builtins.listToAttrs (map (name: { inherit name; value = { }; }) %s); })", nixList(r.impliedNodes))
}

// NamesIn returns the attribute names of one of the flake's outputs; none if there is no such output, or no flake.
func (s *Session) NamesIn(ctx context.Context, output string) ([]string, error) {
	if !strings.Contains(s.request.Ref, "#") {
		return nil, nil
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	return s.namesIn(ctx, output)
}
