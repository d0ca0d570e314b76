package cli

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// generationFlags say which specialisation hosts run, and which generations they keep.
type generationFlags struct {
	name           string
	base           bool
	keep, keepDays int
	set            *pflag.FlagSet
}

func (f *generationFlags) add(flags *pflag.FlagSet) {
	f.set = flags
	flags.StringVar(&f.name, "specialisation", "", "activate the specialisation `NAME`; the base system stays the boot default (default: the one that each host runs now)")
	flags.BoolVar(&f.base, "no-specialisation", false, "activate the base system, even on hosts that run a specialisation now")
}

// addKeep adds the flags of the verbs that make generations.
func (f *generationFlags) addKeep(flags *pflag.FlagSet) {
	flags.Var(count{&f.keep, 0}, "keep-generations", "after a successful deploy, delete all but the newest `N` generations (this doesn't collect garbage); 0 keeps all")
	flags.Var(count{&f.keepDays, 0}, "keep-days", "with --keep-generations, also keep the generations of the last `N` days")
}

func (f *generationFlags) given(flag string) bool { return f.set != nil && f.set.Changed(flag) }

func (f *generationFlags) check(goal job.Goal) error {
	switch named := f.given("specialisation"); {
	case named && f.base:
		return usageError{errors.New("--specialisation and --no-specialisation can't be used together")}
	case named && f.name == "":
		return usageError{errors.New("--specialisation needs a name; for the base system, use --no-specialisation")}
	case strings.ContainsFunc(f.name, func(r rune) bool { return r == '/' || unicode.IsControl(r) }):
		return usageError{fmt.Errorf("--specialisation %q: expected the NAME of specialisation.NAME, without slashes or control characters", f.name)}
	case f.keep > 0 && !goal.Covers(job.GoalBoot):
		return usageError{fmt.Errorf("--keep-generations can't be used with --goal %s: only boot and switch create a generation", goal)}
	}
	return nil
}

// over returns the values of these flags, with those of other flags.
func (f *generationFlags) over(others nodemap.Deploy) nodemap.Deploy {
	return nodemap.Deploy{
		Specialisation: ifGiven(f.given("specialisation") || f.base, f.name),
		Keep:           ifGiven(f.given("keep-generations"), f.keep),
		KeepDays:       ifGiven(f.given("keep-days"), f.keepDays),
	}.Over(others)
}

// withGenerations adds the node's own settings of this kind for explain.
func withGenerations(n nodemap.Node, all namedSettings) namedSettings {
	if name := n.Deploy.Specialisation; name != nil {
		all["specialisation"] = setting[any]{*name, n.Origin("deploy.specialisation")}
	}
	for field, value := range map[string]*int{"keep": n.Deploy.Keep, "keepDays": n.Deploy.KeepDays} {
		if value != nil {
			all[field] = setting[any]{*value, n.Origin("deploy." + field)}
		}
	}
	return all
}
