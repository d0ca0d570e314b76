package flake

import (
	"slices"
	"strings"
)

// cacheSettings say which binary caches Nix uses, with their older names.
var cacheSettings = []string{"substituters", "trusted-public-keys", "binary-caches", "binary-cache-public-keys"}

// Caches returns the settings of [Session.Config] that name binary caches and their keys. They are the only ones that make
// sense on another machine.
func (s *Session) Caches() [][2]string {
	return slices.DeleteFunc(slices.Clone(s.Config), func(setting [2]string) bool {
		return !slices.Contains(cacheSettings, strings.TrimPrefix(setting[0], "extra-"))
	})
}

// acceptsConfig reports whether the operator has told Nix to use the flake's nixConfig.
func (r Request) acceptsConfig() bool {
	return slices.Contains(r.Args, "--accept-flake-config") || slices.Contains(r.Options, [2]string{"accept-flake-config", "true"})
}
