package flake

import (
	"context"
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

// readConfig reads the settings that the flake may give to its builds.
func (s *Session) readConfig(ctx context.Context) (err error) {
	if s.answers != nil && !s.request.Untrusted {
		s.Config, err = s.answers.FlakeConfig(ctx, slices.Concat(s.request.options(), s.request.Args), s.Cache.Env)
	}
	return err
}
