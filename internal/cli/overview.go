package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// bare reports whether the command line is the program's name alone.
func bare(cmd *cobra.Command, args []string) bool { return len(args) == 0 && cmd.Flags().NFlag() == 0 }

// withoutVerb accepts the arguments of apply if they name what to deploy. Flags alone deploy
// nothing: somebody who types -v may want the version.
func withoutVerb(cmd *cobra.Command, args []string) error {
	if err := refOrPlan(cmd, args); err != nil {
		return err
	}
	if a := argumentsOf(cmd, args); bare(cmd, args) || a.named || a.ref == "" || cmd.Flags().Changed("plan") {
		return nil
	}
	if on, _ := cmd.Flags().GetBool("untrusted"); on {
		return usageError{errors.New("the command is missing; to see what the map can do, run:\n  deploy-ssh check --untrusted")}
	}
	return usageError{errors.New("the command is missing; to deploy, write deploy-ssh apply with these flags")}
}

const firstSteps = `deploy-ssh updates NixOS hosts over SSH. There is no flake in this folder.

  nix flake init -t SOURCE   start one; SOURCE is deploy-ssh's checkout or URL
  deploy-ssh plan FLAKE      see what another would change
  deploy-ssh --help          list all commands
`

// overview shows the nodes of the flake in the working directory, and the commands that come next.
// It evaluates no system and contacts no host.
func overview(ctx context.Context, p Process) error {
	dir, err := filepath.Abs(p.path("."))
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(flakeRoot(real(dir)), "flake.nix")); err != nil {
		text := firstSteps
		if _, err := os.Stat(p.path("hive.nix")); err == nil {
			text += "\nTo move hive.nix from colmena, see deploy-ssh's manual:\n  " + peers.Colmena.Guide() + "\n"
		}
		_, err := io.WriteString(p.Stdout, text)
		return err
	}
	f := &mapFlags{}
	f.add(unsorted(), "") // for the limits
	quiet := p
	quiet.Stdout = io.Discard
	out := newOutput(quiet, false, false, false)
	defer out.close()
	m, err := f.load(ctx, p, out, flake.Request{Ref: nodemap.DefaultFlake, SettingsOnly: true})
	if err != nil {
		return err
	}
	defer m.close()
	if err := m.mapping.Systems(ctx, nil); err != nil { // none, and saves the map for the next command
		return err
	}
	out.close()
	return showOverview(p.Stdout, m.mapping.Map, m.nodes)
}

func showOverview(w io.Writer, m nodemap.Map, nodes []nodemap.Node) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	fmt.Fprintf(table, "%s has %s:\n\n", m.Ref, counted(len(nodes), "node"))
	for _, n := range nodes {
		about := append([]string{n.SSH.User + "@" + n.Host}, n.Tags...)
		fmt.Fprintf(table, "  %s\t%s\n", n.Name, report.Printable(strings.Join(append([]string{strings.Join(about, "  @")}, traits(n)...), "  ")))
	}
	on := ""
	if m.Implied || m.Rollout.Explicit() {
		on = " --on NAME"
	}
	if m.Implied {
		fmt.Fprint(table, "\nThe flake has no node map, so each configuration's name is its host.\n")
	}
	fmt.Fprintf(table, `
No host was contacted. Next:

  deploy-ssh plan%[1]s	show what would change
  deploy-ssh apply%[1]s	deploy
  deploy-ssh status%[1]s	show what the hosts run
`, on)
	return table.Flush()
}

// traits say when and how a run takes the node.
func traits(n nodemap.Node) (words []string) {
	if n.Local {
		words = append(words, "local")
	}
	if n.Optional {
		words = append(words, "optional")
	}
	if n.Manual {
		words = append(words, "manual")
	}
	if len(n.DependsOn) > 0 {
		words = append(words, "after "+strings.Join(n.DependsOn, ", "))
	}
	return words
}
