package flake

import (
	"slices"
	"strings"
)

// NixFlagValues is the number of values that follow a flag; -1 unless [IsNixFlag] is true.
func NixFlagValues(flag string) int {
	if !IsNixFlag(flag) {
		return -1
	}
	if count, evaluates := evaluationFlags[flag]; evaluates {
		return count
	}
	if slices.Contains(commonSwitches, strings.TrimPrefix(strings.TrimPrefix(flag, "--"), "no-")) {
		return 0
	}
	return 1
}
