package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/facts"
)

type factsFlags struct {
	mapFlags
	requirePins bool
}

func newFacts(p Process) *cobra.Command {
	f := &factsFlags{}
	cmd := &cobra.Command{
		Use:   "facts [FLAKE] [FACT [ARG=VALUE...]]... [flags] [-- NIX ARGS]",
		Short: "Show facts about hosts, side by side; change nothing",
		Long: `Reads facts from each host: built-in ones, and those that the node map defines. The
arguments of a fact follow its name. Without a fact it reads all that need no
argument. It evaluates no system.

The built-in facts are:

` + factList() + `

The exit code is 0 if all facts were read, and else 1.`,
		Example: `  deploy-ssh facts
  deploy-ssh facts os disk path=/var user name=alice
  deploy-ssh facts memory --on @eu --json`,
		Args: refAndFacts,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			wanted, err := parseFacts(a.words)
			if err != nil {
				return usageError{err}
			}
			return f.run(cmd.Context(), p, flake.Request{Ref: a.ref, Args: a.nix, SettingsOnly: true}, wanted)
		},
	}
	f.add(cmd.Flags(), "print the facts of each node as a JSON line")
	cmd.Flags().BoolVar(&f.requirePins, "require-pins", false, requirePinsMeaning)
	f.addLogin(cmd.Flags())
	traceVar(cmd.Flags(), traceMeaning)
	return cmd
}

// factList names the built-in facts with their arguments.
func factList() string {
	var lines []string
	for _, fact := range facts.Facts {
		line := "  " + fact.Name
		for _, arg := range fact.Args {
			if arg.Default != "" {
				line += " [" + arg.Name + "=" + arg.Default + "]"
			} else {
				line += " " + arg.Name + "=…"
			}
		}
		lines = append(lines, fmt.Sprintf("%-32s %s", line, fact.Text))
	}
	return strings.Join(lines, "\n")
}

func refAndFacts(cmd *cobra.Command, args []string) error {
	if _, err := parseFacts(argumentsOf(cmd, args).words); err != nil {
		return usageError{err}
	}
	return nil
}

// parseFacts reads facts with their arguments from the command line.
func parseFacts(words []string) ([]facts.Wanted, error) {
	var all []facts.Wanted
	for _, word := range words {
		name, value, isArg := cut(word)
		switch {
		case !isArg && (word == "" || strings.Contains(word, "=")):
			return nil, fmt.Errorf("%q is neither a fact nor an argument of one, which is written NAME=VALUE", word)
		case !isArg:
			all = append(all, facts.Wanted{Name: word, Args: map[string]string{}})
		case len(all) == 0:
			return nil, fmt.Errorf("%q: write the name of the fact before its arguments, as in: user name=alice", word)
		default:
			args := all[len(all)-1].Args
			if _, twice := args[name]; twice {
				return nil, fmt.Errorf("%q: the fact %s has this argument already; name the fact again to ask twice", word, all[len(all)-1].Name)
			}
			args[name] = value
		}
	}
	return all, nil
}

func (f *factsFlags) run(ctx context.Context, p Process, r flake.Request, wanted []facts.Wanted) error {
	out := newOutput(p, f.json, f.noProgress, false)
	out.answers = true
	out.start(r.Ref, "")
	m, err := f.prepare(ctx, p, out, r)
	if err != nil {
		return err
	}
	defer m.close()
	for _, w := range wanted {
		check := func(n nodemap.Node) error { return facts.Check(n.Facts, w.Name, w.Args) }
		// Where only some nodes know a fact, the others say so.
		if len(m.nodes) > 0 && !slices.ContainsFunc(m.nodes, func(n nodemap.Node) bool { return check(n) == nil }) {
			return usageError{check(m.nodes[0])}
		}
	}
	fleet := fleet.Fleet{Identities: m.identities, RequirePins: f.requirePins, Local: p.local(), Emit: out.emit}
	return out.exit(summarize(ctx, out, fleet.Facts(ctx, m.nodes, func(n nodemap.Node) []facts.Wanted {
		if len(wanted) == 0 {
			return facts.WithoutArgs(n)
		}
		return wanted
	})))
}
