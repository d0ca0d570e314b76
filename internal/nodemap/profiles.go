package nodemap

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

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

// systemLink is where NixOS and nix-darwin have that profile.
const systemLink = "/nix/var/nix/profiles/system"

// Profile is something that a node's host gets beside a NixOS system, or instead of one. The map alone gives only Name and
// First; the rest needs an evaluation.
type Profile struct {
	Name string      `json:"name"`
	Kind ProfileKind `json:"kind,omitzero"`
	// User owns and activates it; "" is the login user.
	User string `json:"user,omitzero"`
	// Link is the profile's path on the host; "" is the usual one of its kind or, with Activate, that of its name.
	Link string `json:"link,omitzero"`
	// Package is the generation; there is none in a run that evaluates no systems.
	Package storepath.Path `json:"package,omitzero"`
	// DrvPath and Output say how to build it; they are empty when the map names a bare store path.
	DrvPath storepath.Path `json:"drvPath,omitzero"`
	Output  string         `json:"output,omitzero"`
	// System is the package's platform; "" when it isn't known.
	System string `json:"system,omitzero"`
	// Activate is a shell script that runs as User in the profile's folder, with PROFILE set. It takes the place of
	// the kind's own activation; a custom profile without one only gets its link.
	Activate string `json:"activate,omitzero"`
	// Needs are what Activate refers to.
	Needs []Need `json:"needs,omitzero"`
	// First says that it comes before the node's NixOS system.
	First bool `json:"first,omitzero"`
}

// Need is the profile's package as a need; zero when there is none.
func (p Profile) Need() Need {
	need := Need{Path: p.Package, DrvPath: p.DrvPath}
	if !p.DrvPath.IsZero() {
		need.Output = cmp.Or(p.Output, "out")
	}
	return need
}

// ProfileNeeds are the packages of the node's profiles, and what their scripts refer to.
func (n Node) ProfileNeeds() (all []Need) {
	for _, p := range n.Profiles {
		if !p.Package.IsZero() {
			all = append(all, p.Need())
		}
		all = append(all, p.Needs...)
	}
	return all
}

// Payload is what the node's host gets apart from the needs of steps: its system and its [Node.ProfileNeeds].
func (n Node) Payload() []Need {
	if n.Toplevel.IsZero() {
		return n.ProfileNeeds()
	}
	return append([]Need{n.SystemNeed()}, n.ProfileNeeds()...)
}

// Derived reports whether any machine can build the node's system and packages, because all have derivations.
func (n Node) Derived() bool {
	if n.NoSystem && len(n.Profiles) == 0 || !n.NoSystem && n.DrvPath.IsZero() {
		return false
	}
	return !slices.ContainsFunc(n.Profiles, func(p Profile) bool { return p.DrvPath.IsZero() })
}

// Parts names all profiles that the map has for the node, also its system, in their order.
func (n Node) Parts() []string {
	if len(n.ProfilesOrder) == 0 {
		return []string{SystemProfile}
	}
	return n.ProfilesOrder
}

// SelectedParts are those of [Node.Parts] that this run takes.
func (n Node) SelectedParts() []string {
	return slices.DeleteFunc(slices.Clone(n.Parts()), func(name string) bool {
		return (name != SystemProfile || n.NoSystem) && !slices.ContainsFunc(n.Profiles, func(p Profile) bool { return p.Name == name })
	})
}

// take selects some of the node's parts, which are in their order.
func (n *Node) take(parts []string) {
	system := slices.Index(parts, SystemProfile)
	n.Selected, n.Profiles, n.NoSystem = len(parts) > 0, nil, n.NoNixOS || len(parts) > 0 && system < 0
	for i, name := range parts {
		if i != system || n.NoNixOS {
			n.Profiles = append(n.Profiles, Profile{Name: name, First: !n.NoSystem && i < system})
		}
	}
}

// WithoutNixOS is the node once its toplevel has turned out to be no NixOS system, but a profile, or nothing.
func (n Node) WithoutNixOS(system ...Profile) Node {
	first := 0
	n.Profiles, n.NoSystem, n.NoNixOS = slices.Clone(n.Profiles), true, true
	for i, p := range n.Profiles {
		if p.First {
			n.Profiles[i].First, first = false, i+1
		}
	}
	n.Profiles = slices.Insert(n.Profiles, first, system...)
	return n
}

// SetParts takes over what an evaluation has found the node to consist of: its profiles, and its NixOS system with that sshd.
func (n *Node) SetParts(evaluated Node) {
	n.Profiles, n.NoSystem, n.NoNixOS = evaluated.Profiles, evaluated.NoSystem, evaluated.NoNixOS
	n.SSHD = evaluated.SSHD
}

// AsDarwin is the node for a run that doesn't evaluate its toplevel, once the host has turned out to be a Mac.
func (n Node) AsDarwin() Node {
	if n.NoSystem {
		return n
	}
	return n.WithoutNixOS(Profile{Name: SystemProfile, Kind: ProfileDarwin, User: Root})
}

// Clash names two evaluated profiles of which each would undo the other; empty if there are none.
func (n Node) Clash() string {
	owners := map[string]string{}
	if !n.NoSystem {
		owners[systemLink] = SystemProfile
	}
	for _, p := range n.Profiles {
		claims := []string{p.Link}
		switch {
		case p.Kind == ProfileHome:
			claims = append(claims, "the home of "+cmp.Or(p.User, "the login user"))
		case p.Kind == ProfileDarwin && p.Link != systemLink:
			claims = append(claims, systemLink)
		}
		for _, claim := range claims {
			if other := owners[claim]; other != "" && claim != "" {
				return fmt.Sprintf("the profiles %s and %s both set %s; remove one of them", other, p.Name, claim)
			}
			owners[claim] = p.Name
		}
	}
	return ""
}

// onlyForNixOS says which field of a node without a NixOS system needs one; empty if none does. What the map's defaults
// say of those fields is meant for the other nodes.
func (n Node) onlyForNixOS() string {
	if !n.NoNixOS {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(n.Secrets)) {
		if origin := n.Origin("secrets." + name); !strings.HasSuffix(origin, " defaults.secrets") {
			return fmt.Sprintf("%s: the secret %s needs a NixOS system, and the node has none; write it with a step's `put`", origin, name)
		}
	}
	if name, origin := n.Deploy.Specialisation, n.Origin("deploy.specialisation"); name != nil && *name != "" && !strings.HasSuffix(origin, " defaults.deploy") {
		return fmt.Sprintf("%s: the specialisation %s needs a NixOS system, and the node has none", origin, *name)
	}
	return ""
}
