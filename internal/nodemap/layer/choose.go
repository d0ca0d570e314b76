// Package layer has the rule for a flake's maps: the output `nodes` is a layer over the flake's map for another tool. It
// changes the fields that it sets, and nothing else. The package is pure.
//
// [Choose] says which outputs make the fleet, and [Merge] joins their nodes. Package settings then applies the settings that
// have an origin, in this order: `defaults`, the other tool's, and the entry's.
package layer

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// The outputs of other tools. colmena has one for a hive that it has evaluated, and one for a hive that it hasn't.
const (
	EvaluatedHive = "colmenaHive"
	RawHive       = "colmena"
	DeployRS      = "deploy"
	DeployRSNodes = "deploy.nodes"
	Clan          = "clan"
)

// toolOf names the map that each of those outputs belongs to.
var toolOf = map[string]string{EvaluatedHive: RawHive, RawHive: RawHive, DeployRS: DeployRS, DeployRSNodes: DeployRS, Clan: Clan}

// IsTheirs reports whether an output is where another tool has its map.
func IsTheirs(output string) bool { return toolOf[output] != "" }

// Shape says what a flake's output `nodes` is.
type Shape int

const (
	// Absent means that the flake has no such output.
	Absent Shape = iota
	// Unrelated is a package or somebody's data.
	Unrelated
	// Alone is a map that can't be a layer: a list, one with a combined system, or another tool's.
	Alone
	// Entries is a set of nodes by name. It may have only settings, or nothing.
	Entries
)

// Choice says which outputs of a flake make the fleet. With neither, its configurations do.
type Choice struct {
	// Theirs is the output of another tool; empty for none.
	Theirs string
	// Ours says that the output `nodes` counts.
	Ours bool
	// Name is [nodemap.Node.MapName].
	Name string
	// Unused is the output of a second tool, if the command has left the choice to us.
	Unused string
}

// Choose decides for a command that names `nodes`, an output of another tool, or no output. others are the flake's outputs for
// colmena and deploy-rs, the preferred one first. Clan's counts only if it is named.
func Choose(named string, ours Shape, others []string) Choice {
	c := Choice{Name: nodemap.Attribute, Ours: ours == Entries}
	switch {
	case IsTheirs(named):
		c.Theirs = named
		if len(others) == 0 || toolOf[named] != toolOf[others[0]] {
			c.Name = toolOf[named]
		}
	case len(others) == 0, ours == Unrelated && named != "":
		c.Ours = ours != Absent // its mistakes are reported
	case ours == Alone:
		// The other map keeps the fleet's name, so that adding a list removes none of its secrets.
		c.Ours, c.Name = true, nodemap.Attribute+" (alone)"
	default:
		c.Theirs = others[0]
		if i := slices.IndexFunc(others, func(output string) bool { return toolOf[output] != toolOf[c.Theirs] }); i >= 0 {
			c.Unused = others[i]
		}
	}
	return c
}
