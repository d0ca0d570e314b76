package flake

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file reads a partial map, whose nodes come from elsewhere in the flake. Either it extends another tool's map, or it has
// settings but no nodes, and so applies to all of the flake's NixOS configurations. The expression that reads a map can't
// see other outputs, so the map is read a second time, with their names as its nodes.

// isPartial is the question under which the cache remembers such a map.
const isPartial = "is the map partial?"

var errPartial = errors.New("the map is partial")

// checkPartial returns errPartial if Nix's answer is about such a map, and the flake has nodes for it.
func (s *Session) checkPartial(ctx context.Context, answer []byte) error {
	hasNoNodes := gjson.GetBytes(answer, "onlyDefaults").Bool()
	if s.request.impliedNodes != nil || !hasNoNodes && !needsConfigurations(answer) {
		return nil
	}
	extended, err := s.extendedMaps(ctx)
	if len(extended) == 0 && (err != nil || !hasNoNodes) {
		return err
	}
	if len(extended) == 0 {
		if known, err := s.configurations(ctx); known == nil || len(known.names) == 0 {
			return err
		}
	}
	s.remember(isPartial, true)
	return errPartial
}

// extendedMaps returns the maps of other tools if the session's map extends the first of them; see additions.go.
func (s *Session) extendedMaps(ctx context.Context) ([]string, error) {
	flake, attribute, _ := strings.Cut(s.request.Ref, "#")
	if attribute != nodemap.Attribute {
		return nil, nil
	}
	others, err := s.otherOutputs(ctx, flake)
	if len(others) == 0 {
		return nil, err
	}
	own, err := s.ownOutline(ctx)
	switch {
	case !own.MayExtend, len(own.Entries) > 0 && len(own.Extending) == 0:
		return nil, err
	case len(own.Entries) == 0:
		return others, nil
	}
	names, err := s.nodesOf(ctx, others[0])
	unknown := slices.DeleteFunc(slices.Clone(own.Extending), func(name string) bool { return slices.Contains(names, name) })
	if len(unknown) == len(own.Extending) || own.MayBeData && len(unknown) > 0 {
		return nil, err
	}
	s.request.ownMapLists = true
	return others, nil
}

// readPartial reads the map of another tool that gets these settings, or else the map with an empty node for each configuration.
func (s *Session) readPartial(ctx context.Context) (document, error) {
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
	if others, _ := s.otherOutputs(ctx, flake); len(others) > 0 {
		s.remark("%s ignores the addresses and users in %s#%s; only an output `nodes` without ssh and elevate in its defaults keeps them", s.request.Ref, flake, others[0])
	}
	return s.readAnswer(ctx)
}

// mapValue is the expression for the map, given the attribute's value as `value`.
func (r Request) mapValue() string {
	if r.inFile() && !r.OnlyMaps {
		return r.fileMapValue()
	}
	if r.impliedNodes == nil {
		return "value"
	}
	return fmt.Sprintf("((read false value).withNodes %s)", nixList(r.impliedNodes))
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
