package layer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Entry is what the output `nodes` says about one node, besides its [nodemap.Node].
type Entry struct {
	// HasSystem says that it sets `toplevel` or `profiles.system`.
	HasSystem bool
	// IsLeftover says that it has none, and that neither the other map nor the flake's configurations have its node.
	IsLeftover bool
	// ProfilesOrder is the order as it is written.
	ProfilesOrder []string
	// Written are its fields as JSON, which alone tells `false` from a field that isn't set.
	Written json.RawMessage
}

// Problem is a field of an entry that doesn't fit the other tool's node.
type Problem struct{ Node, Field, Text string }

// Fleet is the result of [Merge].
type Fleet struct {
	Nodes []nodemap.Node
	// Own names the nodes, and the profiles as NODE/PROFILE, that are evaluated in the output `nodes`.
	Own []string
	// InBoth are those profiles that the other map has too. Each is evaluated there first, for [Profile].
	InBoth []string
	// Grows says that the fleet has more hosts than the map that a command without a selection means, so it must ask for one.
	Grows    bool
	Problems []Problem
}

// Merge lays ours over theirs. ours has a node for each entry and for each of theirs, in deploy order, because shared modules
// depend on the node. namesTheirs says that the command has named the other tool's map, whose reference is ref.
func Merge(theirs, ours []nodemap.Node, entries map[string]Entry, ref string, namesTheirs bool) (f Fleet) {
	for _, n := range ours {
		i := slices.IndexFunc(theirs, func(other nodemap.Node) bool { return other.Name == n.Name })
		entry, isEntry := entries[n.Name]
		switch {
		case entry.IsLeftover: // its settings stay out, because they may refer to what the other map had
			reason := fmt.Sprintf("%s has no node %s; rename or remove its entry in `nodes`, or give it a `toplevel`", ref, n.Name)
			f.Nodes = append(f.Nodes, nodemap.Node{Name: n.Name, Tags: n.Tags, Manual: n.Manual, Unhonoured: []nodemap.Unhonoured{{Reason: reason}}})
		case i < 0:
			f.Nodes, f.Own = append(f.Nodes, n), append(f.Own, n.Name)
			f.Grows = f.Grows || namesTheirs
		case !isEntry:
			f.Nodes = append(f.Nodes, withModules(theirs[i], n))
			f.Grows = f.Grows || len(entries) > 0
		case entry.HasSystem:
			f.Problems = append(f.Problems, Problem{n.Name, "", fmt.Sprintf("it has a system of its own, but %s has this node too\n"+
				"  to replace that map, remove it; to keep both, rename the output `nodes`\n"+
				"  to add settings to that node, remove the system from this entry", ref)})
		default:
			f.Nodes = append(f.Nodes, f.withProfiles(extended(theirs[i], n, entry), n, entry))
		}
	}
	return f
}

// extended is another tool's node with its entry. The settings that have an origin stay apart until package settings
// combines them.
func extended(n, own nodemap.Node, entry Entry) nodemap.Node {
	n = withModules(n, own)
	n.Extension = &own
	n.Tags = joined(n.Tags, own.Tags)
	n.DependsOn = joined(n.DependsOn, own.DependsOn)
	n.IgnoreUnits = joined(n.IgnoreUnits, own.IgnoreUnits)
	// It has been decoded before, so this can't fail.
	_ = json.Unmarshal(entry.Written, &struct{ Local, Optional, Manual, Expect any }{&n.Local, &n.Optional, &n.Manual, &n.Expect})
	return n
}

// withProfiles adds an entry's profiles behind the node's. One with the name of theirs keeps its place.
func (f *Fleet) withProfiles(n, own nodemap.Node, entry Entry) nodemap.Node {
	parts := joined(n.Parts(), own.ProfilesOrder)
	for _, name := range own.ProfilesOrder {
		f.Own = append(f.Own, n.Name+"/"+name)
		if slices.Contains(n.ProfilesOrder, name) {
			f.InBoth = append(f.InBoth, n.Name+"/"+name)
		}
	}
	for _, name := range entry.ProfilesOrder {
		if !n.Unread && !slices.Contains(parts, name) {
			f.Problems = append(f.Problems, Problem{n.Name, "profilesOrder", fmt.Sprintf("there is no profile %q (known: %s)", name, strings.Join(parts, ", "))})
		}
	}
	// As in any node, what the order doesn't name comes last, but the system first.
	order := entry.ProfilesOrder
	if len(order) > 0 && slices.Contains(parts, nodemap.SystemProfile) && !slices.Contains(order, nodemap.SystemProfile) {
		order = append([]string{nodemap.SystemProfile}, order...)
	}
	if parts = joined(order, parts); !slices.Equal(parts, n.Parts()) {
		n.ProfilesOrder = parts
	}
	return n
}

// Profile returns an entry's profile over the other tool's of the same name. A package of a known kind brings its own activation.
func Profile(theirs, own nodemap.Profile) nodemap.Profile {
	own.User = cmp.Or(own.User, theirs.User)
	own.Link = cmp.Or(own.Link, theirs.Link)
	if own.Activate == "" && cmp.Or(own.Kind, nodemap.ProfileCustom) == nodemap.ProfileCustom {
		own.Activate, own.Needs = theirs.Activate, theirs.Needs
	}
	return own
}

// withModules gives another tool's node the modules of its namesake in the output `nodes`. Of two modules with one name,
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

// Secrets returns those of a node's entry, each over the other tool's secret of its name. The source counts as one field.
// nix/contract.nix has a secret without one refer to itself.
func Secrets(n nodemap.Node) map[string]nodemap.Secret {
	if n.Extension == nil {
		return nil
	}
	below := map[string]nodemap.Secret{}
	maps.Copy(below, n.Secrets)
	if n.Theirs != nil {
		maps.Copy(below, n.Theirs.Secrets)
	}
	all := map[string]nodemap.Secret{}
	for name, own := range n.Extension.Secrets {
		s := below[name]
		if own.Secret != name {
			s.Source = own.Source
		}
		s.Owner, s.Group, s.Mode = cmp.Or(own.Owner, s.Owner), cmp.Or(own.Group, s.Group), cmp.Or(own.Mode, s.Mode)
		s.Restart = joined(s.Restart, own.Restart)
		all[name] = s
	}
	return all
}

// joined is the first list, and then what only the second has.
func joined(first, second []string) []string {
	return slices.Concat(first, lists.Without(second, first))
}
