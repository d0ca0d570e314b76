package cli

import (
	"slices"

	"github.com/spf13/pflag"
)

// The flags of apply that also change what check and explain find. Help lists only the first kind: the others replace
// a setting of the map, and their descriptions would suggest that these verbs deploy.
var (
	checkedFlags = append(
		[]string{"no-secrets", "no-steps", "require-pins", "store-path"},
		settingNames(func(s settingFlag) bool { return s.group == buildFlags })...,
	)
	unlistedFlags = slices.Concat(
		[]string{"goal", "replace"},
		flagsIn(rolloutFlags),
		settingNames(func(s settingFlag) bool { return s.group != buildFlags }),
	)
)

const takesDeployFlags = "It accepts the flags of apply that change a node's settings or the rollout, such as\n--no-secrets, --build-host or --auto-rollback."

// addForChecking adds the flags of a verb that says what apply would make of the map, without contacting a host.
func (f *applyFlags) addForChecking(flags *pflag.FlagSet, jsonMeaning string) {
	ofApply := unsorted()
	f.add(ofApply)
	f.mapFlags.add(flags, jsonMeaning)
	ofApply.VisitAll(func(flag *pflag.Flag) {
		flag.Hidden = slices.Contains(unlistedFlags, flag.Name)
		if flag.Hidden || slices.Contains(checkedFlags, flag.Name) {
			flags.AddFlag(flag)
		}
	})
}
