package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const (
	// helpWidth is the width of help outside a terminal.
	helpWidth = 80
	// widestHelp is the longest line that is easy to read.
	widestHelp = 100
)

// FlagGroup has the flags that help, man pages and the reference show together.
type FlagGroup struct {
	Title string
	Flags *pflag.FlagSet
}

// FlagGroups divides the flags of a command by [flagGroups]. A command with few flags has one
// group.
func FlagGroups(flags *pflag.FlagSet) []FlagGroup {
	if !many(flags) {
		return []FlagGroup{{"Flags", flags}}
	}
	var groups []FlagGroup
	grouped := unsorted()
	for _, g := range flagGroups {
		if set := pick(flags, g.names); set.HasFlags() {
			grouped.AddFlagSet(set)
			groups = append(groups, FlagGroup{g.title, set})
		}
	}
	rest := unsorted()
	flags.VisitAll(func(f *pflag.Flag) {
		if grouped.Lookup(f.Name) == nil && !f.Hidden {
			rest.AddFlag(f)
		}
	})
	return append(groups, FlagGroup{"Other", rest})
}

// many reports whether these are the flags of a verb that reads a node map.
func many(flags *pflag.FlagSet) bool { return flags.Lookup("connect-timeout") != nil }

// wantsAll reports whether the command line says --help all.
func wantsAll(cmd *cobra.Command) bool { return slices.Contains(cmd.Flags().Args(), "all") }

// brief reports whether help shows only the [commonFlags].
func brief(cmd *cobra.Command) bool { return cmd.HasParent() && many(cmd.Flags()) && !wantsAll(cmd) }

// commonFlagsOf are the [commonFlags], with those that are rare elsewhere but that the command's examples use.
func commonFlagsOf(cmd *cobra.Command) []string {
	inExample := func(name string) bool { return strings.Contains(cmd.Example, "--"+name) }
	return slices.Concat(commonFlags, lists.Filter([]string{"keep-generations", "keep-days"}, inExample))
}

// pick returns those of the named flags that exist, in the order of the names.
func pick(flags *pflag.FlagSet, names []string) *pflag.FlagSet {
	set := unsorted()
	for _, name := range names {
		if f := flags.Lookup(name); f != nil && !f.Hidden {
			set.AddFlag(f)
		}
	}
	return set
}

func unsorted() *pflag.FlagSet {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	set.SortFlags = false
	return set
}

// usageTemplate is cobra's template with the flags in groups. The root has the flags of apply,
// but leaves them to that verb's help and to --help all.
func usageTemplate(template string, width int) string {
	ours := fmt.Sprintf("{{deploySSHFlags . %d | trimTrailingWhitespaces}}", width)
	return strings.Replace(template, "Flags:\n{{.LocalFlags.FlagUsages | trimTrailingWhitespaces}}", ours, 1)
}

// cobra keeps the functions of templates in a global map.
func init() { cobra.AddTemplateFunc("deploySSHFlags", flagUsages) }

func flagUsages(cmd *cobra.Command, width int) string {
	if !cmd.HasParent() && !wantsAll(cmd) {
		own := pick(cmd.Flags(), []string{"help", "version"})
		return "Flags:\n" + describeFlags(own, width) +
			"\n\"deploy-ssh FLAKE\" without a command deploys all nodes of that flake.\n" +
			"\"deploy-ssh --help all\" lists all flags, variables and exit codes."
	}
	if brief(cmd) {
		return "Common flags:\n" + describeFlags(pick(cmd.Flags(), commonFlagsOf(cmd)), width) +
			"\n\"" + cmd.CommandPath() + " --help all\" lists all flags and time limits."
	}
	var b strings.Builder
	for _, g := range FlagGroups(cmd.LocalFlags()) {
		fmt.Fprintf(&b, "%s:\n%s\n", g.Title, describeFlags(g.Flags, width))
	}
	return b.String()
}

// flagColumn is where the descriptions of flags begin. pflag would let the longest flag decide, which leaves too little room.
const flagColumn = 26

// describeFlags lists the visible flags. A long one has its description on the next line.
func describeFlags(flags *pflag.FlagSet, width int) string {
	var b strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		line := pick(flags, []string{f.Name}).FlagUsages()
		start := strings.Index(line, "--")
		spelling, description, _ := strings.Cut(line[start:], "   ")
		spelling = strings.TrimSuffix(spelling, "[=true|false]") // hardly anybody gives a switch a value
		if value, _ := pflag.UnquoteUsage(f); value != "" && strings.Contains(spelling, "[=") {
			spelling = "--" + f.Name + "[=" + value + "]" // pflag prints a space here, but accepts only an equals sign
		}
		term := line[:start] + spelling
		if len(term)+2 > flagColumn {
			b.WriteString(term + "\n")
			term = ""
		}
		b.WriteString(hanging(fmt.Sprintf("%-*s", flagColumn, term), description, width))
	})
	return b.String()
}

// widthOfHelp is the width of help that is written to w.
func widthOfHelp(w io.Writer) int {
	if width := widthOf(w); width > 0 {
		return min(width, widestHelp)
	}
	return helpWidth
}

// help prints the help of a command. If the command contacts hosts, the full help includes the
// environment variables and the exit codes.
func help(cmd *cobra.Command, _ []string) {
	width := widthOfHelp(cmd.OutOrStdout())
	text := paragraphs(cmp.Or(cmd.Long, cmd.Short), width) + "\n" + cmd.UsageString()
	if ContactsHosts(cmd) && wantsAll(cmd) {
		text += helpTail(width)
	}
	fmt.Fprint(cmd.OutOrStdout(), text)
}

// helpTail lists the environment variables and the exit codes.
func helpTail(width int) string {
	var b strings.Builder
	b.WriteString("\nEnvironment:\n")
	for _, key := range settings.Keys {
		b.WriteString(hanging(fmt.Sprintf("  %-25s  ", key.Name), key.Meaning, width))
	}
	b.WriteString("\nExit codes:\n")
	for _, exit := range verdict.Exits() {
		b.WriteString(hanging(fmt.Sprintf("  %-3d ", exit.Code), exit.Meaning, width))
	}
	return b.String()
}

// paragraphs wraps paragraphs, which empty lines separate. It leaves indented ones as they are.
func paragraphs(text string, width int) string {
	blocks := strings.Split(strings.Trim(text, "\n"), "\n\n")
	for i, block := range blocks {
		if !strings.HasPrefix(block, "  ") {
			block = hanging("", block, width)
		}
		blocks[i] = strings.TrimRight(block, "\n") + "\n"
	}
	return strings.Join(blocks, "\n")
}

// hanging wraps a text after its term, with the later lines below the first.
func hanging(term, text string, width int) string {
	indent := utf8.RuneCountInString(term)
	return term + screen.Fill(strings.Fields(text), width-indent, strings.Repeat(" ", indent)) + "\n"
}
