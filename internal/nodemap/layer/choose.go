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

// Shape says what an output is.
type Shape int

const (
	// Absent means that the flake has no such output.
	Absent Shape = iota
	// Broken means that it fails to evaluate.
	Broken
	// Unrelated is a package or somebody's data.
	Unrelated
	// Alone is a map of ours that can't be a layer: a list, or one with a combined system.
	Alone
	// Entries is a set of nodes by name. It may have only settings, or nothing.
	Entries
	// ToolMap is another tool's map, and Copied one whose configurations are all that the output `nodes` has.
	ToolMap
	Copied
)

// Choice says which outputs of a flake make the fleet.
type Choice struct {
	// Map is the output with the nodes, or with the error that ends the run. It is empty for the flake's configurations.
	Map string
	// Layered says that the output `nodes` lies over it.
	Layered bool
	// Name is [nodemap.Node.MapName].
	Name string
	// Unused is another output with nodes, if the command has left the choice to us.
	Unused string
}

// Choose decides for a command that names `nodes`, an output of another tool, or no output. others are the flake's outputs for
// colmena and deploy-rs, the preferred one first. Clan's counts only if it is named. shapeOf evaluates one of them, which
// takes seconds, so it is called only for those that matter.
func Choose(named string, ours Shape, others []string, shapeOf func(output string) Shape) Choice {
	onlyOurs := Choice{Map: nodemap.Attribute, Name: nodemap.Attribute}
	switch {
	case ours == Broken: // without it, the same names may lead to other hosts
		return onlyOurs
	case named == nodemap.Attribute && (ours == Absent || ours == Unrelated):
		return onlyOurs
	case IsTheirs(named):
		c := over(ours, named, shapeOf(named), true)
		if c.Name == nodemap.Attribute && (len(others) == 0 || toolOf[named] != toolOf[others[0]]) {
			c.Name = toolOf[named]
		}
		return c
	case len(others) > 0 && (ours == Alone || ours == ToolMap):
		// The other map keeps the fleet's name, so that adding a list removes none of its secrets.
		return Choice{Map: nodemap.Attribute, Name: nodemap.Attribute + " (alone)", Unused: others[0]}
	}
	for i, output := range others {
		theirs := shapeOf(output)
		if ours == Entries && theirs.isOurs() {
			continue
		}
		c := over(ours, output, theirs, false)
		if j := slices.IndexFunc(others[i:], func(other string) bool { return toolOf[other] != toolOf[output] }); j >= 0 {
			c.Unused = others[i+j]
		}
		return c
	}
	if ours == Absent {
		return Choice{Name: nodemap.Attribute}
	}
	return onlyOurs
}

func (s Shape) isOurs() bool { return s == Alone || s == Entries }

// over chooses another tool's output. Flakes keep copies of its configurations for other purposes, so a command that names it ignores one.
func over(ours Shape, output string, theirs Shape, isNamed bool) Choice {
	if theirs.isOurs() && ours != Absent { // a second map of ours
		return Choice{Map: output, Name: output}
	}
	return Choice{Map: output, Name: nodemap.Attribute, Layered: ours == Entries && (theirs == ToolMap || theirs == Copied && !isNamed)}
}
