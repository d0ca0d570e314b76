package flake

import (
	"slices"
	"strings"
)

// NixFlagValues is the number of values that follow a flag; -1 unless it is known to work after --.
func NixFlagValues(flag string) int {
	if count, evaluates := evaluationFlags[flag]; evaluates {
		return count
	}
	switch setting := strings.TrimPrefix(flag, "--"); {
	case slices.Contains(commonSwitches, strings.TrimPrefix(setting, "no-")):
		return 0
	case slices.Contains(commonLists, strings.TrimPrefix(setting, "extra-")), slices.Contains(commonValues, setting):
		return 1
	}
	return -1
}
