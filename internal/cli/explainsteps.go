package cli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// explainedStep is a step of a node, and where the map has it.
type explainedStep struct {
	Part steps.Part `json:"part"`
	Name string     `json:"name"`
	Why  string     `json:"why,omitempty"`
	// When and Check are what the step asks, Command is what it does; each may be empty.
	When    string `json:"when,omitempty"`
	Check   string `json:"check,omitempty"`
	Command string `json:"command,omitempty"`
	Origin  string `json:"origin"`
}

// explainedFact is a fact of the map's own, and where the map has it.
type explainedFact struct {
	Name   string `json:"name"`
	Origin string `json:"origin"`
}

func explainSteps(n nodemap.Node) []explainedStep {
	all := []explainedStep{}
	for _, part := range []steps.Part{steps.Before, steps.DuringReboot, steps.After} {
		for i, step := range part.Of(n) {
			e := explainedStep{Part: part, Name: step.Name, Why: step.Why, Origin: n.Origin(string(part) + schema.Index(i))}
			if step.When != nil {
				e.When = steps.DescribeCheck(*step.When)
			}
			if step.IsBackup() {
				e.When = strings.TrimSuffix(steps.DescribeUpgrade(step.OnUpgrade)+", and "+e.When, ", and ")
			}
			if step.Check != nil {
				e.Check = steps.DescribeCheck(*step.Check)
			}
			if step.Acts() {
				e.Command = steps.DescribeAction(step)
			}
			all = append(all, e)
		}
	}
	return all
}

func explainFacts(n nodemap.Node) []explainedFact {
	all := []explainedFact{}
	for _, name := range slices.Sorted(maps.Keys(n.Facts)) {
		all = append(all, explainedFact{name, n.Origin("facts." + name)})
	}
	return all
}

// printSteps shows the steps and facts of a node, each with its origin.
func (e explanation) printSteps(w io.Writer) {
	for _, s := range e.Steps {
		when := string(s.Part) + " the activation"
		if s.Part == steps.DuringReboot {
			when = "during a reboot"
		}
		printLine(w, "  step %s: %s", when, s.Name)
		explainedLines(w, []explainedLine{{"why", s.Why}, {"when", s.When}, {"check", s.Check}, {"does", s.Command}, {"from", s.Origin}})
	}
	for _, f := range e.Facts {
		printLine(w, "  fact %s", f.Name)
		explainedLines(w, []explainedLine{{"from", f.Origin}})
	}
}

// explainedLine is a line about a step or secret.
type explainedLine struct{ what, text string }

// explainedLines prints the lines that have a text. The later lines of a text stand behind a bar.
func explainedLines(w io.Writer, lines []explainedLine) {
	for _, line := range lines {
		if line.text != "" {
			fmt.Fprintf(w, "    %-6s %s\n", line.what, strings.ReplaceAll(report.PrintableLines(strings.TrimRight(line.text, "\n")), "\n", "\n         | "))
		}
	}
}

// uncheckedSteps lists the steps of the nodes, which only their hosts can answer.
func uncheckedSteps(w io.Writer, all []explanation) error {
	nodes := map[string][]string{}
	var order []string
	for _, e := range all {
		for _, s := range e.Steps {
			key := fmt.Sprintf("%s\t%s", report.Printable(s.Name), s.Part)
			if nodes[key] == nil {
				order = append(order, key)
			}
			nodes[key] = append(nodes[key], e.Node)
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
