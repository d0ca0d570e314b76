package report

import (
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// ProfileResult is the outcome of a profile beside the NixOS system.
type ProfileResult struct {
	Name string `json:"name"`
	// Kind is home-manager, darwin or custom. User is empty for the login user.
	Kind    string          `json:"kind"`
	User    string          `json:"user,omitempty"`
	Verdict verdict.Verdict `json:"verdict"`
	// Proved says what has shown a good verdict: "link and running generation", or for a custom profile only
	// "link and exit status" or "link".
	Proved string `json:"proved,omitempty"`
	// Wanted is the package.
	Wanted string `json:"wanted,omitempty"`
	// From and To are the profile before and after; To is nil if unknown.
	From host.Profile  `json:"from"`
	To   *host.Profile `json:"to,omitempty"`
}

// PlannedProfile is a profile that an apply would activate.
type PlannedProfile struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
	User string `json:"user,omitempty"`
	// Wanted is the package, and Generation its number in a rollback.
	Wanted     string `json:"wanted"`
	Generation int    `json:"generation,omitempty"`
	// Why says how the profile differs.
	Why string `json:"why"`
	// Packages and Copy are those of [Planned], for this profile.
	Packages *packages.Changes `json:"packages,omitempty"`
	Copy     *ToCopy           `json:"copy,omitempty"`
	// Files are the differences in its files and programs; nil if they were not compared.
	Files *files.Changes `json:"files,omitempty"`
}

// WantedProfile is the package that the map has for a profile.
type WantedProfile struct {
	Name    string `json:"name"`
	Package string `json:"package"`
}
