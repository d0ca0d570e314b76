package cli

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
)

// checkGenerations validates the flags that say which specialisation hosts run, and which generations they keep.
func (f *mapFlags) checkGenerations(goal job.Goal) error {
	name, _ := f.set.GetString("specialisation")
	base, _ := f.set.GetBool("no-specialisation")
	switch named := f.given("specialisation"); {
	case named && base:
		return usageError{errors.New("--specialisation and --no-specialisation can't be used together")}
	case named && name == "":
		return usageError{errors.New("--specialisation needs a name; for the base system, use --no-specialisation")}
	case strings.ContainsFunc(name, func(r rune) bool { return r == '/' || unicode.IsControl(r) }):
		return usageError{fmt.Errorf("--specialisation %q: expected the NAME of specialisation.NAME, without slashes or control characters", name)}
	case f.job.Deploy.KeptNewest() > 0 && !goal.Covers(job.GoalBoot):
		return usageError{fmt.Errorf("--keep-generations can't be used with --goal %s: only boot and switch create a generation", goal)}
	}
	return nil
}
