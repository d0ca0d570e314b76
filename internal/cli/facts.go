package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/facts"
)

func newFacts(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true}}
	cmd := &cobra.Command{
		Use:   "facts [FLAKE] [NODE...] [FACT [ARG=VALUE...]]... [flags]",
		Short: "Show facts about hosts side by side",
		Long: `Reads facts from each host, both built-in ones and those that the node map defines, and
changes nothing. Nodes come before the facts, and a fact's arguments follow its name.
If you name no fact, it reads all that need no argument.

The built-in facts are:

` + factList() + `

The exit code is 0 if every fact could be read, and 1 otherwise.`,
		Example: `  deploy-ssh facts
  deploy-ssh facts web os disk path=/var user name=alice
  deploy-ssh facts @eu memory --json`,
		Args: refAndFacts,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			f.Ref, f.NixArgs, f.otherWords, f.afterDash = a.ref, a.nix, a.words, a.nix
			wanted, err := parseFacts(a.words)
			if err != nil {
				return usageError{err}
			}
			f.Accept = func(m nodemap.Map) error {
				var nodes []string
				if wanted, nodes = cutNodes(wanted, m); len(nodes) == 0 {
					return nil
				}
				f.selectNodes(nodes...)
				return errSelectionChanged
			}
			ctx := cmd.Context()
			return f.run(ctx, p, pipeline.Facts, func(run *pipeline.Pipeline, out *output) error {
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
	traceVar(cmd.Flags(), traceMeaning)
	return cmd
}

// cutNodes takes the nodes from the front of the arguments. Only the map can tell them from facts, which win.
func cutNodes(words []facts.Wanted, m nodemap.Map) (wanted []facts.Wanted, nodes []string) {
	for i, word := range words {
		_, isFact := facts.Find(word.Name)
		_, shared := m.Steps.Facts[word.Name]
		own := slices.ContainsFunc(m.Nodes, func(n nodemap.Node) bool { _, has := n.Facts[word.Name]; return has })
		selectors, err := nodemap.ParseSelectors(word.Name)
		matched, _ := nodemap.Matching(m.Nodes, selectors, true)
		if isFact || shared || own || len(word.Args) > 0 || err != nil || len(matched) == 0 && selectors[0].IsName() {
			return words[i:], nodes
		}
		nodes = append(nodes, word.Name)
	}
	return nil, nodes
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
