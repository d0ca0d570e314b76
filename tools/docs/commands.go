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
	"With a flake and no command, deploy-ssh runs `apply`. Arguments after `--` are for Nix. Each command lists only its own flags;\n" +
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
	"apply":        "[the guide](../deploying.md) and [deploys in detail](deploys.md)",
	"diff":         "[generations and revisions](plans.md#generations-and-revisions)",
	"facts":        "[the guide](../steps.md#facts) and [the built-in facts](node-map.md#built-in-facts)",
	"gc":           "[the guide](../reboots.md#remove-old-generations) and [what it keeps](reboots.md#removing-generations)",
	"plan":         "[the guide](../deploying.md#look-first) and [plans in detail](plans.md)",
	"rollback":     "[the guide](../deploying.md#roll-back) and [rollbacks in detail](rollbacks.md)",
	"secrets":      "[the guide](../secrets.md) and [secrets in detail](secrets.md)",
	"secrets edit": "[add a secret](../secrets.md#add-a-secret) and [editing](secrets.md#editing)",
	"status":       "[the states of a host](deploys.md#the-states-of-a-host), with the exit codes",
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
