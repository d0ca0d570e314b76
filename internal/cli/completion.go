package cli

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

func newCompletion(p Process) *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print the completion script for a shell",
		Long: `Prints a script that completes commands, flags, goals, flake attributes, and the names
and tags of nodes. Completion reads the node map, but evaluates no system and contacts no
host. Packages install the script for you; otherwise, load it with

  bash: source <(deploy-ssh completion bash)
  zsh:  source <(deploy-ssh completion zsh)
  fish: deploy-ssh completion fish | source`,
		Example:   `  deploy-ssh completion bash`,
		ValidArgs: []string{"bash", "zsh", "fish"},
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || !slices.Contains(cmd.ValidArgs, args[0]) {
				return usageError{fmt.Errorf("name one shell: %s", strings.Join(cmd.ValidArgs, ", "))}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			switch args[0] {
			case "zsh":
				return cmd.Root().GenZshCompletion(p.Stdout)
			case "fish":
				return cmd.Root().GenFishCompletion(p.Stdout, true)
			}
			return bashCompletion(cmd.Root(), p.Stdout)
		},
	}
}

// bashCompletion prints cobra's script for bash with two changes. Bash splits words at the @
// of a tag, as if it were a host name; the script turns that off. And cobra compares
// candidates after printf %q has quoted them, which escapes the commas of a list, as no person
// does; the script removes these escapes.
func bashCompletion(root *cobra.Command, w io.Writer) error {
	var script bytes.Buffer
	if err := root.GenBashCompletionV2(&script, true); err != nil {
		return err
	}
	text := strings.NewReplacer(
		`        # Only consider the completions that match
        [[ `, `        comp=${comp//\\,/,}
        # Only consider the completions that match
        [[ `,
		`COMPREPLY[0]=$(printf "%q" "${COMPREPLY[0]%%$tab*}")`, `COMPREPLY[0]=$(printf "%q" "${COMPREPLY[0]%%$tab*}")
        COMPREPLY[0]=${COMPREPLY[0]//\\,/,}`,
	).Replace(script.String())
	_, err := io.WriteString(w, text+"\nCOMP_WORDBREAKS=${COMP_WORDBREAKS//@/}\n")
	return err
}
