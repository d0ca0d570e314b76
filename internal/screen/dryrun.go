package screen

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// dryRunText is the answer of build --dry-run. failed are the nodes that it says nothing about.
func dryRunText(d report.DryRun, failed []report.Result, on Layout) string {
	var b strings.Builder
	b.WriteString(on.Failures(failed))
	say := func(format string, args ...any) { b.WriteString(Flow("", fmt.Sprintf(format, args...), "", on.Width)) }
	if len(d.Packages) > 0 {
		b.WriteString(packageTable(d.Packages, on.Width) + "\n")
		say("Would compile %s.", report.Counted(len(d.Packages), "package"))
	}
	if d.Sources > 0 {
		say("Would fetch %s.", report.Counted(d.Sources, "source"))
	}
	if d.OtherBuilds > 0 {
		say("Would build %s for configuration files and the like.", report.Counted(d.OtherBuilds, "derivation"))
	}
	if d.Downloads > 0 {
		say("Would download %s (%s).", report.Counted(d.Downloads, "path"), bytesize.Text(d.DownloadBytes))
	}
	if len(d.ContentAddressed) > 0 {
		say("Can't tell what %s would need: that only shows while a content-addressed system is built.", NodeSpans(d.ContentAddressed))
	}
	if len(failed) > 0 {
		say("The build would fail for %s.", NodeSpans(report.NodesOf(failed)))
	} else if b.Len() == 0 {
		say("Nothing to build or download.")
	}
	if len(d.BuiltElsewhere) > 0 {
		say("This answer is for this machine's store and caches. In a deploy, another machine builds %s.", NodeSpans(d.BuiltElsewhere))
	}
	return b.String()
}

// widestPackage keeps one long name from pushing the nodes of all rows off the screen.
const widestPackage = 36

// packageTable has a row for each package. Nodes that don't fit continue in their column on the next line.
func packageTable(packages []report.Compiled, width int) string {
	column := len("PACKAGE")
	for _, p := range packages {
		if n := Columns(p.Name); n <= widestPackage {
			column = max(column, n)
		}
	}
	row := func(name, nodes string) string {
		return Flow(Padded(report.Printable(name), column)+"  ", nodes, strings.Repeat(" ", column+2), width)
	}
	var b strings.Builder
	b.WriteString(row("PACKAGE", "NEEDED BY"))
	for _, p := range packages {
		b.WriteString(row(p.Name, NodeSpans(p.Nodes)))
	}
	return b.String()
}
