package flake

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// questions are the names under which nix/contract.nix has what the request wants of a node. Each profile is a
// system of its own there, so that it has its own error, time limit and saved answer.
func (r Request) questions(n nodemap.Node) (names []string) {
	switch {
	case !n.Selected, n.IsLeftover(), r.SettingsOnly && !r.Profiles:
		return nil
	case r.SettingsOnly, n.NoSystem, slices.Contains(r.Given, n.Name):
	case n.Combined:
		names = []string{combined}
	default:
		names = []string{n.Name}
	}
	for _, p := range n.Profiles {
		if r.SettingsOnly {
			p.Name += "/settings"
		}
		names = append(names, n.Name+"/"+p.Name)
	}
	return names
}

// nodeOf is the node that a question is about.
func nodeOf(question string) string { return strings.Split(question, "/")[0] }

// profileOf is the profile that a question is about; empty for a toplevel.
func profileOf(question string) string { return append(strings.Split(question, "/"), "")[1] }

// addProfile checks Nix's answer about a profile, or about a toplevel that is one, and gives it to the node.
func (s *systems) addProfile(node *nodemap.Node, name string, answer system) ([]settings.Problem, error) {
	place := schema.Location([]string{"nodes", node.Name, "profiles", name})
	if name == "" {
		place = schema.Location([]string{"nodes", node.Name, "toplevel"})
	}
	found, err := schema.Check(schema.Profile, answer.Profile)
	problems := settings.Problems(s.request.Ref, found)
	for i := range problems {
		problems[i].Path = place + "." + problems[i].Path
	}
	if err != nil || len(problems) > 0 {
		return problems, err
	}
	p := nodemap.Profile{Name: nodemap.SystemProfile}
	if err := json.Unmarshal(answer.Profile, &p); err != nil {
		return nil, err
	}
	p.Package, p.DrvPath, p.Output, p.System, p.Needs = answer.Toplevel, answer.DrvPath, answer.Output, answer.System, answer.Needs
	if err := settings.CheckScript(p.Activate); err != nil {
		what, _, _ := strings.Cut(err.Error(), ", or call bash") // that advice is for steps
		return []settings.Problem{{Source: s.request.Ref, Path: place + ".activate", Text: what}}, nil
	}
	if err := locateNeeds(p.Needs); err != nil {
		node.EvalError = fmt.Sprintf("what %s.activate refers to: %v", place, err)
	}
	if name == "" {
		*node = node.WithoutNixOS(p)
		return nil, nil
	}
	node.Profiles = slices.Clone(node.Profiles) // copies of the map share them
	i := slices.IndexFunc(node.Profiles, func(known nodemap.Profile) bool { return known.Name == name })
	p.Name, p.First = name, node.Profiles[i].First
	node.Profiles[i] = layer.Profile(node.Profiles[i], p)
	return nil, nil
}
