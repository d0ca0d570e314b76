package building

import "slices"

// Failure is a build that has failed.
type Failure struct {
	Derivation string
	// Error is Nix's message, and Log a longer end of the builder's output than that has.
	Error, Log string
	// Nodes are those that are known to need the build.
	Nodes []string
	// IsLast says that no node is left to work on, so the run's summary follows at once.
	IsLast bool
}

// KeepGoing is the setting with which Nix continues other builds after a failure. We turn it on, whatever nix.conf says.
const KeepGoing = "keep-going"

// StopsAtFirstError reports whether the user's options for Nix turn [KeepGoing] off.
func StopsAtFirstError(options [][2]string) bool {
	for _, option := range slices.Backward(options) {
		if option[0] == KeepGoing {
			return slices.Contains([]string{"false", "no", "0"}, option[1])
		}
	}
	return false
}
