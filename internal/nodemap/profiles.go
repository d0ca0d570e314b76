package nodemap

import "github.com/deploy-ssh/deploy-ssh/internal/util/storepath"

// ProfileKind says how a profile is activated, and what proves that it runs.
type ProfileKind string

// The kinds of profiles beside a NixOS system.
const (
	ProfileHome   ProfileKind = "home-manager"
	ProfileDarwin ProfileKind = "darwin"
	ProfileCustom ProfileKind = "custom"
)

// SystemProfile is the name of a node's system among its profiles.
const SystemProfile = "system"

// Profile is something that a node's host gets beside a NixOS system, or instead of one.
type Profile struct {
	Name string      `json:"name"`
	Kind ProfileKind `json:"kind,omitzero"`
	// User owns and activates it; "" is the login user.
	User string `json:"user,omitzero"`
	// Link is the profile's path on the host; "" is the usual one of its kind.
	Link string `json:"link,omitzero"`
	// Package is the generation; there is none in a run that evaluates no systems.
	Package storepath.Path `json:"package,omitzero"`
	// DrvPath is its derivation; there is none when the map names a bare store path.
	DrvPath storepath.Path `json:"drvPath,omitzero"`
	// Activate is a shell script that runs as User in the profile's folder, with PROFILE set. It takes the place of
	// the kind's own activation; a custom profile without one only gets its link.
	Activate string `json:"activate,omitzero"`
	// First says that it comes before the node's NixOS system.
	First bool `json:"first,omitzero"`
}

// Need is the profile's package as a need; zero when there is none.
func (p Profile) Need() Need { return Node{Toplevel: p.Package, DrvPath: p.DrvPath}.SystemNeed() }
