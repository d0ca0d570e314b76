package nodemap

import (
	"path"
	"slices"
	"strings"
)

// Ignores reports whether the failure of a unit doesn't count for this node. A unit inside a container is called CONTAINER/UNIT,
// and a user's is ~USER/UNIT or USER/UNIT. Its own name stands for it everywhere.
func (n Node) Ignores(unit string) bool {
	return slices.ContainsFunc(n.IgnoreUnits, func(glob string) bool {
		return matchUnit(glob, unit) || matchUnit(glob, strings.TrimPrefix(unit, "~")) || matchUnit(glob, path.Base(unit))
	})
}

// matchUnit tells whether a glob matches a unit's whole name. In a glob `*`
// stands for any characters, none too, and `?` for one; everything else, the
// backslash of an escaped name too, for itself.
func matchUnit(glob, unit string) bool {
	// The last star takes as little as possible; only it is ever tried again.
	g, u, star, from := 0, 0, -1, 0
	for u < len(unit) {
		switch {
		case g < len(glob) && glob[g] == '*':
			star, from = g, u
			g++
		case g < len(glob) && (glob[g] == '?' || glob[g] == unit[u]):
			g++
			u++
		case star >= 0:
			from++
			g, u = star+1, from
		default:
			return false
		}
	}
	return strings.Trim(glob[g:], "*") == ""
}
