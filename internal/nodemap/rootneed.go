package nodemap

import "slices"

// RootNeed says how much a run on a node depends on the node's elevation.
type RootNeed int

const (
	// RootRequired ends the node if the login user can't become root.
	RootRequired RootNeed = iota
	// RootPreferred becomes root if the host allows it, and otherwise continues as the login user.
	RootPreferred
	// RootUnlessTrusted is RootPreferred for a login user from whom the host's store accepts only signed paths, and RootUnneeded
	// for any other.
	RootUnlessTrusted
	// RootUnneeded stays the login user.
	RootUnneeded
)

// RootNeed decides that for the selected parts of the node. sends says that the run may send the host built store paths.
func (n Node) RootNeed(login string, sends bool) RootNeed {
	anothers := func(p Profile) bool { return p.User != "" && p.User != login }
	unevaluated := func(p Profile) bool { return p.Kind == "" }
	switch {
	// Steps run as root where the node has an elevation, and would mean something else as the login user.
	case !n.NoSystem, slices.ContainsFunc(n.Profiles, anothers), len(n.Before)+len(n.After) > 0:
		return RootRequired
	// Only root can take the lock that keeps a deploy of the node's system away.
	case !n.NoNixOS, slices.ContainsFunc(n.Profiles, unevaluated):
		return RootPreferred
	case sends:
		return RootUnlessTrusted
	}
	return RootUnneeded
}
