package cli

import (
	"fmt"

	"github.com/spf13/pflag"
)

// nixFlags are the common flags of Nix, which people type as they do there.
type nixFlags struct {
	inputs                         []string
	acceptConfig, refresh, offline bool
	maxJobs, cores, builders       string
	given                          func(flag string) bool
}

func (f *nixFlags) add(flags *pflag.FlagSet) {
	f.given = flags.Changed
	flags.StringArrayVar(&f.inputs, "override-input", nil, "override a flake input: `INPUT FLAKE` (as in nix), or INPUT=FLAKE; may be repeated")
	flags.BoolVar(&f.acceptConfig, "accept-flake-config", false, "use the flake's nixConfig for the evaluation and the build (as in nix)")
	flags.BoolVar(&f.refresh, "refresh", false, "download the flake again (as in nix)")
	flags.BoolVar(&f.offline, "offline", false, "download nothing on this machine (as in nix)")
	flags.StringVarP(&f.maxJobs, "max-jobs", "j", "", "run `N` builds at once on this machine (as in nix)")
	flags.StringVar(&f.cores, "cores", "", "let each build use `N` CPU cores (as in nix)")
	flags.StringVar(&f.builders, "builders", "", "build on these `MACHINES` (as in nix)")
}

// onlyNixFlags reports whether the operator has written no other flags than these.
func onlyNixFlags(given *pflag.FlagSet) bool {
	ofNix, only := pflag.NewFlagSet("", pflag.ContinueOnError), true
	new(nixFlags).add(ofNix)
	given.Visit(func(f *pflag.Flag) { only = only && ofNix.Lookup(f.Name) != nil })
	return only
}

// typed are the flags as a suggested command repeats them.
func (f *nixFlags) typed() (words []string) {
	for _, o := range f.options() {
		if f.given(o[0]) {
			words = append(words, "--"+o[0], o[1])
		}
	}
	args, _ := f.args() // the evaluation has reported a mistake
	return append(words, args...)
}

// args are the flags that only an evaluation takes.
func (f *nixFlags) args() (args []string, err error) {
	for _, item := range f.inputs {
		input, flake, ok := cut(item)
		if !ok {
			return nil, usageError{fmt.Errorf("--override-input %q: expected an input and a flake", item)}
		}
		args = append(args, "--override-input", input, flake)
	}
	for _, flag := range []struct {
		name string
		on   bool
	}{{"--accept-flake-config", f.acceptConfig}, {"--refresh", f.refresh}, {"--offline", f.offline}} {
		if flag.on {
			args = append(args, flag.name)
		}
	}
	return args, nil
}

// options are the flags that are settings of Nix, which builds take, too.
func (f *nixFlags) options() (all [][2]string) {
	for _, o := range [][2]string{{"max-jobs", f.maxJobs}, {"cores", f.cores}, {"builders", f.builders}} {
		if f.given != nil && f.given(o[0]) {
			all = append(all, o)
		}
	}
	if f.offline {
		all = append(all, [2]string{"substitute", "false"})
	}
	return all
}
