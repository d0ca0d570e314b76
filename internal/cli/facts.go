package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newFacts(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Facts}
	cmd := &cobra.Command{
		Use:   "facts [FLAKE] [NODE...] [FACT [ARG=VALUE...]]... [flags]",
		Short: "Show facts about hosts side by side",
		Long: `Reads facts from each host, both built-in ones and those that the node map defines, and
changes nothing. Nodes come before the facts, and a fact's arguments follow its name.
If you name no fact, it reads all that need no argument.

The built-in facts are:

` + factList() + `

Without a name, package lists the services that still use a package which their system
has replaced, and offers to restart them.

The exit code is 0 if every fact could be read, and 1 otherwise.`,
		Example: `  deploy-ssh facts
  deploy-ssh facts web os disk path=/var user name=alice
  deploy-ssh facts package
  deploy-ssh facts @eu memory --json`,
		Args: refAndFacts,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeOperands(cmd, args, beginsWithFact)
			ctx := cmd.Context()
			return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
				wanted, err := parseFacts(f.operands)
				if err != nil {
					return usageError{err}
				}
				for i := range wanted {
					wanted[i].Verbose = f.verbose
				}
				all, err := run.Facts(ctx, wanted)
				if err != nil {
					return err
				}
				return out.exit(summarize(ctx, out, all))
			})
		},
	}
	f.add(cmd.Flags(), "print the facts of each node as a JSON line")
	f.addLogin()
	verboseVar(cmd.Flags(), &f.verbose, "let the fact package also list login sessions, logind and D-Bus")
	return cmd
}

// beginsWithFact reports whether the first word is a fact, or has an argument as one does. Facts win over nodes.
func beginsWithFact(words []string, m nodemap.Map) bool {
	name := words[0]
	_, builtIn := facts.Find(name)
	_, shared := m.Steps.Facts[name]
	own := slices.ContainsFunc(m.Nodes, func(n nodemap.Node) bool {
		_, found := n.Facts[name]
		return found
	})
	hasArgument := len(words) > 1 && strings.Contains(words[1], "=")
	return builtIn || shared || own || hasArgument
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
			return nil, fmt.Errorf("%q is neither a fact nor an argument of the form NAME=VALUE", word)
		case !isArg:
			all = append(all, facts.Wanted{Name: word, Args: map[string]string{}})
		case len(all) == 0:
			return nil, fmt.Errorf("%q: put the fact's name before its arguments, as in: user name=alice", word)
		default:
			args := all[len(all)-1].Args
			if _, twice := args[name]; twice {
				return nil, fmt.Errorf("%q: the fact %s already has this argument; repeat the name of the fact to read it twice", word, all[len(all)-1].Name)
			}
			args[name] = value
		}
	}
	return all, nil
}
