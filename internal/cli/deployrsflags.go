package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
)

// alwaysOn are the flags of nixos-rebuild and deploy-rs that ask for what we always do.
var alwaysOn = []string{"fast", "no-reexec", "skip-checks"}

// addDeployRSFlags adds [alwaysOn], and the flags of deploy-rs that set one of ours to a particular value. Like aliases they are hidden,
// and the rest of the program sees only our flag.
func addDeployRSFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	if own := flags.Lookup("goal"); own != nil && cmd.Name() != "plan" {
		for _, goal := range []job.Goal{job.GoalTest, job.GoalBoot} {
			addTranslated(flags, string(goal), "true", func(text string) error { return setGoal(own, goal, text) })
		}
	}
	if flags.Lookup("goal") != nil {
		for _, name := range alwaysOn {
			addTranslated(flags, name, "true", takesNoValue)
		}
	}
	if many(flags) {
		addTranslated(flags, "groups", "", func(text string) error {
			return flags.Set("on", "@"+strings.ReplaceAll(text, ",", ",@"))
		})
	}
}

// translated is the value of a flag that sets another flag. It counts how often it was given.
type translated struct {
	set   func(string) error
	count int
}

func (*translated) Type() string { return "string" }

func (*translated) String() string { return "" }

func (t *translated) Set(text string) error {
	t.count++
	return t.set(text)
}

func addTranslated(flags *pflag.FlagSet, name, withoutValue string, set func(string) error) {
	value := alias{&pflag.Flag{Name: name, Value: &translated{set: set}}}
	flags.AddFlag(&pflag.Flag{Name: name, Value: value, NoOptDefVal: withoutValue, Hidden: true})
}

func takesNoValue(text string) error {
	if text != "true" {
		return errors.New("this flag takes no value")
	}
	return nil
}

func setGoal(flag *pflag.Flag, goal job.Goal, text string) error {
	if flag.Changed && flag.Value.String() != string(goal) {
		return fmt.Errorf("the goal is already %s", flag.Value)
	}
	return cmp.Or(takesNoValue(text), alias{flag}.Set(string(goal)))
}

// groupsAlone refuses --groups beside another selection. In deploy-rs it narrows that selection, but our selections add up,
// so the same words would deploy more hosts.
func groupsAlone(cmd *cobra.Command, a arguments) error {
	flags := cmd.Flags()
	given := ownFlag(flags.Lookup("groups")).Value.(*translated).count
	on, _ := flags.GetStringArray("on")
	hasNodes := len(a.words) > 0 && !has(cmd, takesOperands)
	if given > 0 && (hasNodes || len(on) > given) {
		return errors.New("--groups can't be used with another selection of nodes; for the nodes that match both, write --on 'NODE&@GROUP'")
	}
	return nil
}

// joinGroups makes one argument of deploy-rs's --groups A B.
func joinGroups(args []string) []string {
	var out []string
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			return append(out, args[i:]...)
		}
		if args[i] != "--groups" {
			out = append(out, args[i])
			continue
		}
		groups := args[i+1:]
		if end := slices.IndexFunc(groups, func(word string) bool { return strings.HasPrefix(word, "-") || isRef(word) }); end >= 0 {
			groups = groups[:end]
		}
		out = append(out, "--groups="+strings.Join(groups, ","))
		i += len(groups)
	}
	return out
}
