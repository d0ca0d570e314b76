package docs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
)

const commandsIntro = notice + "# Commands\n\n" +
	"With a flake and no command, deploy-ssh runs `apply` if the flake has a node map. For another tool's configuration, it lists the nodes and exits with 2.\n" +
	"Arguments after `--` are for Nix. Each command lists only its own flags;\n" +
	"the [shared flags](#flags) and the [variables](#environment) follow at the end. `deploy-ssh COMMAND --help` says more, and has examples.\n"

const sharedFlagsIntro = "\n## Flags\n\n" +
	"These are the flags of `apply`. Other commands take the ones that make sense for them, and `plan` shows what a flag would do\n" +
	"instead of doing it. `deploy-ssh COMMAND --help all` and the man pages have the exact list for each command.\n"

// commands describes each verb with its own flags, and then the flags that verbs share with apply.
func commands(root *cobra.Command) string {
	byName := map[string]*cobra.Command{}
	for _, cmd := range verbs(root) {
		byName[verb(cmd)] = cmd
	}
	var b strings.Builder
	b.WriteString(commandsIntro)
	for _, cmd := range verbs(root) {
		usage := strings.NewReplacer(" [flags]", "", " [-- NIX ARGS]", "").Replace(cmd.UseLine())
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n%s\n", verb(cmd), code(usage), description(cmd))
		base := byName["apply"]
		if verb(cmd) == "diff" {
			base = byName["plan"]
		}
		if flags := ownFlags(cmd, base); len(flags) > 0 {
			b.WriteString("\n" + flagTable(flags))
		}
	}
	b.WriteString(sharedFlagsIntro)
	for _, group := range cli.FlagGroups(byName["apply"].LocalFlags()) {
		if flags := visible(group.Flags); len(flags) > 0 {
			fmt.Fprintf(&b, "\n### %s\n\n%s", group.Title, flagTable(flags))
		}
	}
	return b.String()
}

// explainedIn has links for the verbs whose help would repeat other pages.
var explainedIn = map[string]string{
	"apply":        "[plan, deploy and roll out](../deploying.md)",
	"diff":         "[compare generations or commits](../deploying.md#compare-generations-or-commits)",
	"facts":        "[facts](../steps.md#facts)",
	"freeze":       "[keep deploys away](../emergency.md#keep-deploys-away)",
	"gc":           "[remove old generations](../reboots.md#remove-old-generations)",
	"plan":         "[review a deploy](../deploying.md#review-a-deploy)",
	"rollback":     "[rollbacks](../rollbacks.md)",
	"secrets":      "[secrets](../secrets.md)",
	"secrets edit": "[add a secret](../secrets.md#add-a-secret)",
	"status":       "[the states of a host](../deploying.md#check-the-state-of-your-hosts), with the exit codes",
}

func description(cmd *cobra.Command) string {
	summary := sentence(cmd.Short)
	if links, ok := explainedIn[verb(cmd)]; ok {
		return plain(summary) + " See " + links + "."
	}
	return prose(cmp.Or(cmd.Long, summary))
}

// verb is a command's name without that of the program.
func verb(cmd *cobra.Command) string { return strings.TrimPrefix(cmd.CommandPath(), Name+" ") }

// ownFlags returns the flags that cmd doesn't share with base. A verb that reads no node map shares none.
func ownFlags(cmd, base *cobra.Command) []flag {
	groups := cli.FlagGroups(cmd.LocalFlags())
	var flags []flag
	for _, group := range groups {
		flags = append(flags, visible(group.Flags)...)
	}
	if len(groups) == 1 {
		return flags
	}
	return slices.DeleteFunc(flags, func(f flag) bool {
		shared := base.LocalFlags().Lookup(f.name)
		return shared != nil && !shared.Hidden
	})
}

func flagTable(flags []flag) string {
	var rows [][]string
	for _, f := range flags {
		rows = append(rows, []string{code(f.spelling()), f.explained()})
	}
	return table([]string{"flag", ""}, rows)
}
