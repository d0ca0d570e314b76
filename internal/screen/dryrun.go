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
		rows := [][]string{{"PACKAGE", "NEEDED BY"}}
		for _, p := range d.Packages {
			rows = append(rows, []string{report.Printable(p.Name), report.Printable(NodeSpans(p.Nodes))})
		}
		b.WriteString(Table(rows, Unlimited) + "\n")
		say("Would compile %s.", report.Counted(len(d.Packages), "package"))
	}
	if d.OtherBuilds > 0 {
		say("Would build %s for configuration files and the like.", report.Counted(d.OtherBuilds, "derivation"))
	}
	if d.Downloads > 0 {
		say("Would download %s (%s).", report.Counted(d.Downloads, "path"), bytesize.Text(d.DownloadBytes))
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
