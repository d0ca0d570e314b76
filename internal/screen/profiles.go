package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// profilesText has a table for each profile of each host.
func profilesText(all []report.Profiles, s report.Summary, on Layout) string {
	var b strings.Builder
	var failed []report.Result
	for _, n := range all {
		if n.Verdict != "" {
			failed = append(failed, report.Result{Node: n.Node, Verdict: n.Verdict, Reason: n.Reason, Notes: n.Notes})
			continue
		}
		for _, p := range n.Profiles {
			title := n.Node
			if p.Name != nodemap.SystemProfile {
				title += ", profile " + report.Printable(p.Name)
			}
			b.WriteString(title + ":\n" + generationTable(p.Generations, cmp.Or(on.Width, DefaultWidth)))
		}
		for _, note := range n.Notes {
			b.WriteString(Flow("", "note: "+note, "  ", on.Width))
		}
		b.WriteString("\n")
	}
	return b.String() + on.Failures(failed) + Flow("", ending(len(all), len(all)-len(failed), "seen", s), "", on.Width)
}

// The columns of a [generationTable] that can get narrower.
const (
	dateColumn = 1 + iota
	versionColumn
	kernelColumn
	revisionColumn
	byColumn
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
			by = report.Person(g.Deployed.Deployer)
		} else if g.Foreign {
			by = "other tool"
		}
		if g.Runs {
			marks = append(marks, "runs")
		}
		if g.Boots {
			marks = append(marks, "boots")
		}
		if g.Current && !slices.ContainsFunc(all, func(g report.Generation) bool { return g.Boots || g.Runs && g.Current }) {
			marks = append(marks, "current")
		}
		if mark := fateMarks[g.Fate]; mark != "" {
			marks = append(marks, mark)
		}
		if g.Rollback {
			marks = append(marks, "(rollback target)")
		}
		row := []string{fmt.Sprint(g.Number), g.Time.UTC().Format("2006-01-02 15:04"), cmp.Or(g.Version, report.SystemName(g.Path)), g.Kernel, report.ShortRevision(g.Revision), by}
		for i, cell := range row {
			row[i] = cmp.Or(strings.Join(strings.Fields(report.Printable(cell)), " "), "-")
		}
		rows = append(rows, append(row, strings.Join(marks, " ")))
	}
	if !slices.ContainsFunc(all, func(g report.Generation) bool { return g.Kernel != "" }) {
		for _, row := range rows {
			row[kernelColumn] = ""
		}
	}
	cut := func(most int) func(string) string {
		return func(cell string) string { return ansi.Truncate(cell, most, "…") }
	}
	for _, step := range []struct {
		column  int
		shorten func(string) string
	}{
		{versionColumn, func(version string) string { return report.NixpkgsCommit.ReplaceAllString(version, "") }},
		{byColumn, cut(16)},
		{revisionColumn, func(revision string) string { return strings.Replace(revision, "-dirty", "+", 1) }},
		{byColumn, cut(9)},
		{dateColumn, func(date string) string { return date[:min(len(date), len(time.DateOnly))] }},
		{versionColumn, cut(14)}, {kernelColumn, cut(10)}, {revisionColumn, cut(9)},
	} {
		if text := Table(rows, Unlimited); Height(text, width) == len(rows) {
			break
		}
		for _, row := range rows[1:] {
			row[step.column] = step.shorten(row[step.column])
		}
	}
	text := Table(rows, Unlimited)
	if slices.ContainsFunc(rows, func(row []string) bool { return strings.HasSuffix(row[revisionColumn], "+") }) {
		text += "+ with uncommitted changes\n"
	}
	return text
}
