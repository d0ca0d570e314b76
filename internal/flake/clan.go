package flake

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// clanInternals is an output of every flake that uses clan. Older ones have no output `clan`.
const clanInternals = "clanInternals"

const addClanOutput = "add the output `clan = clan.config;` to the flake, next to clanInternals"

// clanOfInternals rebuilds as much of the output clan as the addresses need. clanInternals has each machine once for
// every platform, and the addresses are the same in all.
const clanOfInternals = `let machines = value.machines.x86_64-linux; in {
  inventory = value.inventoryClass.inventory or value.inventory; nixosConfigurations = machines; darwinConfigurations = machines; }`

type clanAddresses = map[string][]othertools.ClanAddress

// compareWithClan points to clan's map if the nodes are a flake's configurations, whose names are their addresses, and says
// where clan would connect instead. Such a flake doesn't default to clan's map, because that would change which hosts a working command reaches.
func (s *Session) compareWithClan(ctx context.Context, doc document) {
	flake, attribute, _ := strings.Cut(s.request.Ref, "#")
	lacksSystem := func(n nodemap.Node) bool { return !doc.Outline.Entries[n.Name].HasSystem }
	couldBeLayer := attribute == nodemap.Attribute && doc.shape(nil) == layer.Entries && slices.ContainsFunc(doc.Nodes, lacksSystem)
	byName := attribute == nodemap.Configurations || attribute == nodemap.Macs || s.Map.OnlyDefaults || couldBeLayer
	if !byName || s.request.NamesOnly || s.request.NoSSH {
		return
	}
	if found, err := s.NamesIn(ctx, clanInternals); err != nil || len(found) == 0 {
		return
	}
	var names []string
	for _, n := range s.Map.Nodes {
		if n.Selected && n.Host == "" && n.SSH.Host == "" {
			names = append(names, n.Name)
		}
	}
	remedy := fmt.Sprintf("pass %s#%s", flake, layer.Clan)
	addresses, err := s.clanAddresses(ctx, layer.Clan, "value", names)
	if err != nil {
		remedy = addClanOutput + ", and " + remedy
		addresses, err = s.clanAddresses(ctx, clanInternals, clanOfInternals, names)
	}
	if err != nil {
		s.remark("this flake uses clan, which may connect to other addresses than the nodes' names; reading them failed: %s", firstLine(err))
		return
	}
	var others []string
	for _, name := range names {
		if address := othertools.ClanWouldUse(name, addresses[name]); address != "" {
			others = append(others, address+" for "+name)
		}
	}
	if len(others) > 4 {
		others = append(others[:3], fmt.Sprintf("and other addresses for %d more", len(others)-3))
	}
	if len(others) == 0 {
		s.remark("this flake uses clan; to use its tags and build hosts, and to check the secrets that it uploads, %s", remedy)
		return
	}
	s.remark("clan would use %s; to use clan's settings, %s", strings.Join(others, ", "), remedy)
}

// explainOldClan replaces the error about a missing output `clan` if the flake uses clan, but is older than that output.
// It keeps the error if the word can mean a machine.
func (s *Session) explainOldClan(ctx context.Context, err error) error {
	if internals, _ := s.NamesIn(ctx, clanInternals); len(internals) == 0 {
		return err
	}
	if machines, _ := s.NamesIn(ctx, nodemap.Configurations); slices.Contains(machines, layer.Clan) {
		return err
	}
	return &MapError{Ref: s.request.Ref, Cause: errors.New("the flake uses clan, but doesn't export its inventory\n  " + addClanOutput)}
}

// clanAddresses asks for the addresses of some machines. The expression makes clan's output of the output's `value`.
func (s *Session) clanAddresses(ctx context.Context, output, expression string, names []string) (clanAddresses, error) {
	ask := func(names []string) string {
		return fmt.Sprintf(`value: let clan = (%s) (%s); in builtins.listToAttrs (map (name: { inherit name; value = clan.addressesOf name; })
  (builtins.filter (name: builtins.elem name clan.names) %s))`, nix.Clan, expression, nixList(names))
	}
	all := clanAddresses{}
	if s.recall(ask(names), &all) {
		return all, nil
	}
	shares, err := inShares(ctx, s.limits(ctx), names, func(ctx context.Context, names []string) (share clanAddresses, err error) {
		answer, err := s.apply(ctx, output, ask(names))
		if err == nil {
			err = json.Unmarshal(answer, &share)
		}
		return share, err
	})
	if err != nil {
		return nil, err
	}
	for _, share := range shares {
		maps.Copy(all, share)
	}
	s.remember(ask(names), all)
	return all, nil
}
