package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// asksForOverview reports whether the command line names nothing to do: Nix's flags say how to read a flake, not what to do with it.
func asksForOverview(cmd *cobra.Command, args []string) bool {
	return len(args) == 0 && onlyNixFlags(cmd.Flags())
}

// withoutVerb accepts the arguments of apply if they name what to deploy. Flags alone deploy
// nothing: somebody who types -v may want the version.
func withoutVerb(cmd *cobra.Command, args []string) error {
	if err := refOrPlan(cmd, args); err != nil {
		return err
	}
	if a := argumentsOf(cmd, args); asksForOverview(cmd, args) || a.named || a.ref == "" || cmd.Flags().Changed("plan") {
		return nil
	}
	if on, _ := cmd.Flags().GetBool("untrusted"); on {
		return usageError{errors.New("the command is missing; to see what the map can do, run:\n  deploy-ssh check --untrusted")}
	}
	return usageError{errors.New("the command is missing; to deploy, run deploy-ssh apply with these flags")}
}

const firstSteps = `deploy-ssh updates NixOS hosts over SSH. There is no flake in this folder.

  nix flake init -t SOURCE   create one; SOURCE is deploy-ssh's checkout or URL
  deploy-ssh plan FLAKE      preview a deploy of a flake elsewhere
  deploy-ssh --help          list all commands
`

func newList(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.List}
	cmd := &cobra.Command{
		Use:   "list [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "List the nodes, with their addresses and tags",
		Long: `Lists the nodes of a flake in deploy order, with their addresses and tags. Give it nodes,
globs or tags to see what they select. It evaluates no system and contacts no host.`,
		Example: `  deploy-ssh list
  deploy-ssh list @eu
  deploy-ssh list ../fleet --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(cmd, args)
			return f.list(cmd.Context(), p)
		},
	}
	f.add(cmd.Flags(), "print the nodes as JSON")
	return cmd
}

// overview is what the program shows without a verb: the nodes or, outside a flake, how to begin. It never succeeds,
// because a job that was meant to deploy must not look as if it had. ref is empty if the command line has none.
func overview(ctx context.Context, p Process, ref string, nix nixFlags) error {
	named := ref != ""
	if !named && p.getenv(settings.KeyFlake) == "" && !pipeline.HasFlake(p.deployer()) && pipeline.NearestHive(p.deployer()) == "" {
		if pipeline.HasFile(p.deployer(), flake.MorphFile) {
			return flake.ErrMorph
		}
		fmt.Fprint(p.Stderr, firstSteps)
		return exitCode(verdict.ExitUsage)
	}
	f := &mapFlags{verb: pipeline.List, withoutVerb: true}
	f.add(unsorted(), "") // for the limits
	f.nix, f.ref, f.namesFlake = nix, cmp.Or(ref, nodemap.DefaultFlake), named
	return f.list(ctx, p)
}

// listedNode is a node in the answer of list --json.
type listedNode struct {
	Node string `json:"node"`
	// Destination is [USER@]HOST[:PORT], as far as the map names them.
	Destination string `json:"destination"`
	Host        string `json:"host"`
	// User and Port are null where the ssh configuration decides.
	User *string  `json:"user"`
	Port *int     `json:"port"`
	Tags []string `json:"tags"`
}

// list shows the selected nodes and the commands that come next. It evaluates no system and contacts no host.
func (f *mapFlags) list(ctx context.Context, p Process) error {
	m, err := f.load(ctx, p)
	if err != nil {
		return err
	}
	defer m.Close()
	unlisted := m.Flake.Unlisted(ctx)
	if err := m.Flake.Systems(ctx, nil); err != nil { // none, and saves the map for the next command
		return err
	}
	for _, remark := range m.Flake.Map.Remarks {
		say(p.Stderr, "%s", remark)
	}
	for _, warning := range m.Flake.Map.Evaluation.Warnings {
		say(p.Stderr, "note: %s", warning)
	}
	if unlisted != "" {
		say(p.Stderr, "note: %s", unlisted)
	}
	switch {
	case f.json:
		all := []listedNode{}
		for _, n := range m.Nodes {
			listed := listedNode{Node: n.Name, Destination: destination(n), Host: n.Host, Tags: append([]string{}, n.Tags...)}
			if user := userOf(n); user != "" {
				listed.User = &user
			}
			if port, err := strconv.Atoi(optionOf(n, "port")); err == nil {
				listed.Port = &port
			}
			all = append(all, listed)
		}
		return printJSON(p.Stdout, all)
	case !f.withoutVerb:
		return listNodes(p.Stdout, "", m.Nodes)
	}
	missing := errors.New("the command is missing, so nothing was deployed")
	if tool := m.Flake.Map.Tool; tool == string(peers.DeployRS) && !m.Flake.Map.ListsOwnNodes() { // this is how deploy-rs deploys, so offer our command
		missing = usageError{needsVerb{tool}}
	}
	return cmp.Or(showOverview(p.Stdout, f.ref, f.nix.typed(), m.Flake.Map, m.Nodes), missing)
}

// listNodes writes one line for each node.
func listNodes(w io.Writer, indent string, nodes []nodemap.Node) error {
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	for _, n := range nodes {
		about := append([]string{destination(n)}, n.Tags...)
		fmt.Fprintf(table, "%s%s\t%s\n", indent, n.Name, report.Printable(strings.Join(append([]string{strings.Join(about, "  @")}, traits(n)...), "  ")))
	}
	return table.Flush()
}

func showOverview(w io.Writer, ref string, flags []string, m nodemap.Map, nodes []nodemap.Node) error {
	fmt.Fprintf(w, "%s has %s:\n\n", m.Ref, report.Counted(len(nodes), "node"))
	if err := listNodes(w, "  ", nodes); err != nil {
		return err
	}
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	on := ""
	if ref != nodemap.DefaultFlake {
		on = " " + shell.Line(ref)
	}
	if m.Implied || m.Unvetted || m.Rollout.Explicit() {
		on += " NODE"
	}
	if len(flags) > 0 {
		on += " " + shell.Line(flags...)
	}
	if slices.ContainsFunc(nodes, func(n nodemap.Node) bool { return n.Refusal(true) != "" }) {
		fmt.Fprint(table, "\ndeploy-ssh check explains why a node is refused.\n")
	}
	if m.OnlyDefaults {
		fmt.Fprint(table, "\nThe node map lists no nodes, so each configuration's name is used as its hostname.\n")
	} else if m.Implied {
		fmt.Fprint(table, "\nThe flake has no node map, so each configuration's name is used as its hostname.\n")
	}
	fmt.Fprintf(table, `
No host was contacted. Next:

  deploy-ssh plan%[1]s	show what would change
  deploy-ssh apply%[1]s	deploy
  deploy-ssh status%[1]s	show what the hosts run
`, on)
	return table.Flush()
}

// destination is [USER@]HOST[:PORT], as far as the map names them.
func destination(n nodemap.Node) string {
	host := n.Host
	if port := optionOf(n, "port"); port != "" {
		host = net.JoinHostPort(host, port)
	}
	return strings.TrimPrefix(userOf(n)+"@"+host, "@")
}

func userOf(n nodemap.Node) string { return cmp.Or(optionOf(n, "user"), n.SSH.User) }

// optionOf is the value that the map gives an option of ssh; empty for none.
func optionOf(n nodemap.Node, keyword string) string {
	for _, option := range n.SSH.Options {
		if key, value, _ := strings.Cut(option, "="); strings.EqualFold(key, keyword) {
			return value
		}
	}
	return ""
}

// traits say when and how a run takes the node.
func traits(n nodemap.Node) (words []string) {
	if len(n.ProfilesOrder) > 1 || n.Parts()[0] != nodemap.SystemProfile {
		words = append(words, "profiles "+strings.Join(n.Parts(), ", "))
	}
	if n.Local {
		words = append(words, "local")
	}
	if n.Optional {
		words = append(words, "optional")
	}
	if n.Manual {
		words = append(words, "manual")
	}
	if n.Refusal(true) != "" {
		words = append(words, "refused")
	}
	if len(n.DependsOn) > 0 {
		words = append(words, "after "+strings.Join(n.DependsOn, ", "))
	}
	return words
}
