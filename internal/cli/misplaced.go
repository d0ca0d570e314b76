package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/cli/pasted"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// checkWords adds the checks that all verbs with a node map share to their own checks of arguments.
func checkWords(cmd *cobra.Command, line []string) {
	if !many(cmd.Flags()) {
		return
	}
	own := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		a := argumentsOf(cmd, args)
		if err := cmp.Or(misplaced(cmd, a, line), groupsAlone(cmd, a)); err != nil {
			return usageError{err}
		}
		return own(cmd, args)
	}
}

// misplaced refuses an argument that may have been meant as the value of the flag before it. In `--exclude db web`,
// reading web as a node would deploy the very host that the user wanted to leave alone.
func misplaced(cmd *cobra.Command, a arguments, line []string) error {
	if flake, _ := cmd.Flags().GetString("flake"); cmd.Flags().Changed("flake") && !isRef(flake) {
		return fmt.Errorf("--flake %q: expected a path or URL, such as . or .#web", flake)
	}
	for _, f := range flagsWithWords(cmd, line) {
		nodes := slices.DeleteFunc(slices.Clone(f.words), func(word string) bool { return !slices.Contains(a.words, word) })
		switch word := f.words[0]; {
		case f.Value.Type() == "bool" && len(nodes) > 0 && (word == "true" || word == "false") && !has(cmd, inspectsMap),
			f.value == f.NoOptDefVal && pasted.IsModeOf(f.Name, word):
			return fmt.Errorf("the value of --%s needs an equals sign: write --%[1]s=%s", f.Name, word)
		case f.Name == "freeze" && f.value == f.NoOptDefVal && strings.Contains(word, " "):
			return fmt.Errorf("the reason of --freeze needs an equals sign: write --freeze=%s", shell.Line(word))
		case f.Name == "sudo" && len(nodes) > 0 && !cmd.HasParent():
			return errors.New("unlike in deploy-rs, --sudo takes no command; for doas or run0, write --elevate PROGRAM")
		case f.Name == "keep-result" && f.value == f.NoOptDefVal && (len(nodes) > 0 || word == a.ref && nodemap.IsFlake(word) && word != "."):
			return fmt.Errorf("if %q is the value of --keep-result, write --keep-result=%[1]s; if it is a node or a flake, put it before the flag", word)
		case len(nodes) == 0 || has(cmd, inspectsMap) || has(cmd, takesOperands) || !cmd.HasParent():
		case f.Name == "exclude" || f.Name == "replace":
			list := shell.Line(strings.Join(slices.Concat([]string{f.value}, nodes), ","))
			return fmt.Errorf("%q after --%s is ambiguous\n  to pass it to the flag too, write --%[2]s %s\n  to select the node, put it before the flag", nodes[0], f.Name, list)
		}
	}
	return nil
}

// flagWithWords is a flag on the command line, with its value and the arguments between it and the next flag.
type flagWithWords struct {
	*pflag.Flag
	value string
	words []string
}

// mayLoseValue reports whether the word after the flag may be meant for it. A command with the flag elsewhere would hide that.
func (f flagWithWords) mayLoseValue() bool {
	switch word := f.words[0]; f.Name {
	case "exclude", "replace":
		return !isRef(word)
	case "run", "freeze":
		return f.value == f.NoOptDefVal
	case "keep-result":
		return f.value == f.NoOptDefVal && word != "." && word != "apply" && !isGoal(word) && !strings.Contains(word, "#")
	}
	return false
}

// flagsWithWords returns the flags that arguments follow. It parses the line again, because pflag forgets the positions.
func flagsWithWords(cmd *cobra.Command, line []string) []flagWithWords {
	set := unsorted()
	set.AddFlagSet(cmd.Flags())
	var flags []flagWithWords
	var starts []int
	// This sets no value, and cobra has already reported any mistake.
	_ = set.ParseAll(line, func(f *pflag.Flag, value string) error {
		flags = append(flags, flagWithWords{Flag: f, value: value})
		starts = append(starts, set.NArg())
		return nil
	})
	words := set.Args()
	if dash := set.ArgsLenAtDash(); dash >= 0 {
		words = words[:dash]
	}
	starts = append(starts, len(words))
	for i := range flags {
		flags[i].words = words[starts[i]:starts[i+1]]
	}
	return slices.DeleteFunc(flags, func(f flagWithWords) bool { return len(f.words) == 0 })
}
