package closure

import (
	"fmt"
	"strings"
)

// fetchSettings are the settings of Nix, as in NIX_CONFIG, for one command that fetches a closure
// from these substituters and also trusts these keys.
func fetchSettings(substituters, keys []string, limits downloadLimits) string {
	settings := []string{
		"substituters = " + strings.ReplaceAll(strings.Join(substituters, " "), "'", "%27"),
		"extra-trusted-public-keys = " + strings.Join(keys, " "),
		"substitute = true",
		// When a cache fails in the middle of a path, Nix asks the next cache for it.
		"fallback = true",
		"keep-going = true",
		"builders =",
		fmt.Sprint("max-jobs = ", limits.Jobs), // limits the downloads before Nix 2.16
		fmt.Sprint("max-substitution-jobs = ", limits.Jobs),
		fmt.Sprint("http-connections = ", limits.Connections),
		"connect-timeout = 15", // a dead first name server costs five seconds
		// The caller repeats a failed copy as a whole.
		"download-attempts = 2",
	}
	if limits.Buffer > 0 {
		settings = append(settings, fmt.Sprint("download-buffer-size = ", limits.Buffer))
	}
	return strings.Join(settings, "\n")
}
