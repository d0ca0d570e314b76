package cli

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagAliases are the names that other tools use for our flags. Help shows only the flag's own name.
var flagAliases = map[string][]string{
	"ask":                       {"interactive"},
	"ask-password":              {"ask-sudo-password", "ask-elevate-password"},
	"build-on-target":           {"remote-build"},
	"no-secrets":                {"no-keys"},
	"no-substitute":             {"no-substitutes"},
	"substitute-on-destination": {"use-substitutes"},
	"sudo":                      {"use-remote-sudo"},
	"switch-timeout":            {"activation-timeout"},
}

// alias is the value of a hidden flag that sets another flag, so that the rest of the program sees only that one.
type alias struct{ flag *pflag.Flag }

func (a alias) Type() string { return a.flag.Value.Type() }

func (a alias) String() string { return a.flag.Value.String() }

func (a alias) Set(text string) error {
	a.flag.Changed = true
	return a.flag.Value.Set(text)
}

// addAliases adds the [flagAliases] of a command's flags.
func addAliases(cmd *cobra.Command) {
	for name, others := range flagAliases {
		if f := cmd.Flags().Lookup(name); f != nil {
			for _, other := range others {
				cmd.Flags().AddFlag(&pflag.Flag{Name: other, Value: alias{f}, Usage: f.Usage, DefValue: f.DefValue, NoOptDefVal: f.NoOptDefVal, Hidden: true})
			}
		}
	}
}

// ownFlag returns the flag that an alias stands for, and any other flag as it is.
func ownFlag(f *pflag.Flag) *pflag.Flag {
	if a, ok := f.Value.(alias); ok {
		return a.flag
	}
	return f
}
