package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// profilesText has a table for each profile of each host.
func profilesText(all []report.Profiles, s report.Summary, on Layout) string {
	var b strings.Builder
	var failed []report.Result
	for _, n := range all {
		if n.Verdict != "" {
			failed = append(failed, report.Result{Node: n.Node, Verdict: n.Verdict, Reason: message.Of(n.Reason), Notes: message.Each(n.Notes...)})
			continue
		}
		for _, p := range n.Profiles {
			title := n.Node
			if p.Name != nodemap.SystemProfile {
				title += ", profile " + report.Printable(p.Name)
			}
			b.WriteString(title + ":\n" + generationTable(p.Generations, cmp.Or(on.Width, Unlimited)))
		}
		for _, note := range n.Notes {
			b.WriteString(Flow("", "note: "+note, "  ", on.Width))
		}
		b.WriteString("\n")
	}
	return b.String() + on.Failures(failed) + Flow("", ending(len(all), len(all)-len(failed), "answered", s), "", on.Width)
}

// The columns of a [generationTable] that can get narrower or move.
const (
	versionColumn = 2 + iota
	kernelColumn
	revisionColumn
	byColumn
	marksColumn
)

var fateMarks = map[verdict.Fate]string{
	verdict.FateRolledBack:  "rolled back from",
	verdict.FateNeverRan:    "never ran",
	verdict.FateNotBooted:   "not booted",
	verdict.FateFailedTrial: "failed trial",
	verdict.FateFailed:      "failed",
}

// generationTable has one line for each generation, the newest last. What doesn't fit gets shorter, the least useful first.
func generationTable(all []report.Generation, width int) string {
	if len(all) == 0 {
		return "no generations\n"
	}
	rows := [][]string{{"GEN", "DATE (UTC)", "VERSION", "KERNEL", "REVISION", "BY", ""}}
	for _, g := range all {
		by, marks := "", []string{}
		if g.Deployed != nil {
			by = g.Deployed.Person()
		} else if g.Foreign {
			by = otherTool
		}
		switch {
		case g.Runs && g.Boots:
			marks = append(marks, "runs and boots")
		case g.Runs:
			marks = append(marks, "runs")
		case g.Boots:
			marks = append(marks, "boots")
		}
		if g.Current && !slices.ContainsFunc(all, func(g report.Generation) bool { return g.Boots || g.Runs && g.Current }) {
			marks = append(marks, "current")
		}
		if mark := fateMarks[g.Fate]; mark != "" {
			marks = append(marks, mark)
		}
		state := strings.Join(marks, ", ")
		if g.Rollback {
			state = strings.TrimSpace(state + " (rollback target)")
		}
		row := []string{fmt.Sprint(g.Number), g.Time.UTC().Format("2006-01-02 15:04"), cmp.Or(g.Version, report.SystemName(g.Path)), g.Kernel, report.ShortRevision(g.Revision), by}
		for i, cell := range row {
			row[i] = cmp.Or(strings.Join(strings.Fields(report.Printable(cell)), " "), "-")
		}
		rows = append(rows, append(row, state))
	}
	if !slices.ContainsFunc(all, func(g report.Generation) bool { return g.Kernel != "" }) {
		for _, row := range rows {
			row[kernelColumn] = ""
		}
	}
	narrow(rows, abbreviations, width)
	text := Table(rows, Unlimited)
	if Height(text, width) > len(rows) {
		text = withMarksBelow(rows, width)
	}
	if slices.ContainsFunc(rows, func(row []string) bool { return strings.HasSuffix(row[revisionColumn], "+") }) {
		text += "+ with uncommitted changes\n"
	}
	return text
}

// shortening makes one column of a [generationTable] narrower.
type shortening struct {
	column int
	apply  func(cell string) string
}

var (
	// abbreviations keep words whole.
	abbreviations = []shortening{
		{versionColumn, func(version string) string { return report.NixpkgsCommit.ReplaceAllString(version, "") }},
		{revisionColumn, func(revision string) string { return strings.Replace(revision, "-dirty", "+", 1) }},
		{byColumn, firstName},
	}
	// truncations are for cells that are too long even without the marks beside them.
	truncations = []shortening{{byColumn, cutTo(16)}, {versionColumn, cutTo(14)}, {kernelColumn, cutTo(10)}, {revisionColumn, cutTo(9)}}
)

const otherTool = "other tool"

func firstName(name string) string {
	if name == otherTool {
		return name
	}
	first, _, _ := strings.Cut(name, " ")
	return first
}

func cutTo(width int) func(string) string {
	return func(cell string) string { return ansi.Truncate(cell, width, "…") }
}

// narrow applies steps to the rows below the heading until the table fits.
func narrow(rows [][]string, steps []shortening, width int) {
	for _, step := range steps {
		if Height(Table(rows, Unlimited), width) == len(rows) {
			return
		}
		for _, row := range rows[1:] {
			row[step.column] = step.apply(row[step.column])
		}
	}
}

// withMarksBelow lays out a [generationTable] with the marks of each generation on a line of their own.
func withMarksBelow(rows [][]string, width int) string {
	unmarked := lists.Map(rows, func(row []string) []string { return row[:marksColumn] })
	narrow(unmarked, truncations, width)
	var b strings.Builder
	for i, line := range slices.Collect(strings.Lines(Table(unmarked, Unlimited))) {
		b.WriteString(line)
		if marks := rows[i][marksColumn]; marks != "" {
			b.WriteString("     └ " + marks + "\n")
		}
	}
	return b.String()
}
