package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
)

func newCheck(p Process) *cobra.Command {
	f := &applyFlags{mapFlags: mapFlags{verb: pipeline.Check, describesUses: true}}
	cmd := &cobra.Command{
		Use:   "check [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Check the configuration without contacting any host",
		Long: `Evaluates each node's system and settings, and has OpenSSH validate the options, key files
and jump hosts. It reports all problems at once, and lists what the map can run, read and
write on this machine.

It builds only what the evaluation imports, decrypts no secrets and contacts no host, so you
can run it before a commit and in CI. A key file that this machine doesn't have gets only a note.

` + takesDeployFlags,
		Example: `  deploy-ssh check
  deploy-ssh check web --json
  deploy-ssh check .#clan --no-secrets`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			return f.checked(cmd, p, args, func(m *pipeline.Pipeline) error {
				if m.Flake != nil {
					for _, note := range m.Flake.Misplaced(cmd.Context()) {
						say(p.Stderr, "warning: %s", note)
					}
					if unlisted := m.Flake.Unlisted(cmd.Context()); unlisted != "" {
						say(p.Stderr, "note: %s", unlisted)
					}
				}
				for _, n := range m.Nodes {
					if warning := closure.SuspiciousName(n.Toplevel); warning != "" {
						say(p.Stderr, "warning: node %s: %s", n.Name, warning)
					}
				}
				all := explanations(m)
				for i, n := range m.Nodes {
					all[i].Notes = append(all[i].Notes, danger.BroadAcceptances(n.Deploy.Accepted())...)
					if note := m.Identities[n.Name].LoginNote(n.SSHD); note != "" {
						all[i].Notes = append(all[i].Notes, note)
					}
				}
				problems := undeployable(m.Nodes, f.job.NoSteps)
				if f.json {
					return cmp.Or(printJSON(p.Stdout, all), problems)
				}
				return showChecked(p, m.SharedUses(true), all, problems)
			})
		},
	}
	f.addForChecking(cmd.Flags(), "print the settings of each node as JSON, as explain does")
	return cmd
}

// undeployable names the nodes that a deploy would refuse without a look at their hosts; nil if there are none. A manual
// node is in nobody's way.
func undeployable(nodes []nodemap.Node, noSteps bool) error {
	var problems []error
	for _, n := range nodes {
		why := n.Refusal(true)
		if err := n.PutAmongSecrets(); err != nil && why == "" && !noSteps {
			why = err.Error()
		}
		if why == "" && !n.Toplevel.IsZero() {
			why = closure.PlainlyNoSystem(n.Toplevel)
		}
		if why != "" && (!n.Manual || n.Theirs == nil || n.Named && len(nodes) == 1) {
			problems = append(problems, fmt.Errorf("node %s: %s", n.Name, why))
		}
	}
	return errors.Join(problems...)
}

// showChecked lists the nodes, whose connections are in order, and ends with the problems, if there are any.
func showChecked(p Process, uses []pipeline.SharedUse, all []explain.Node, problems error) error {
	table := tabwriter.NewWriter(p.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "NODE\tLOGIN\tPORT\tVIA\tHOST KEY")
	notes := 0
	for _, e := range all {
		report.PrintLine(table, "%s\t%s@%s\t%s\t%s\t%s", e.Name, e.User, e.Address, cmp.Or(e.Port, "-"), cmp.Or(strings.Join(e.Jumps, ", "), "-"), e.HostKey)
		for _, note := range e.Notes {
			say(p.Stderr, "%s: note: %s", e.Name, note)
			notes++
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if err := uncheckedSteps(p.Stdout, all); err != nil {
		return err
	}
	fmt.Fprint(p.Stdout, describeUses(uses))
	if problems != nil {
		return problems
	}
	end := report.Counted(len(all), "node") + " checked, no problems"
	if notes > 0 {
		end += ", " + report.Counted(notes, "note")
	}
	_, err := fmt.Fprintf(p.Stdout, "\n%s; no host was contacted\n", end)
	return err
}

// uncheckedSteps lists the steps of the nodes, which only their hosts can answer.
func uncheckedSteps(w io.Writer, all []explain.Node) error {
	nodes := map[string][]string{}
	var order []string
	for _, e := range all {
		for _, s := range e.Steps {
			key := fmt.Sprintf("%s\t%s", report.Printable(s.Name), s.Part)
			if nodes[key] == nil {
				order = append(order, key)
			}
			nodes[key] = append(nodes[key], e.Name)
		}
	}
	if len(order) == 0 {
		return nil
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nSTEP (NOT RUN)\tPART\tNODES")
	for _, key := range order {
		fmt.Fprintf(table, "%s\t%s\n", key, report.Some(nodes[key]))
	}
	return table.Flush()
}
