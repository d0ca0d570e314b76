package history

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// maxBuildLogs bounds how many failed builds of a run keep the end of their logs.
const maxBuildLogs = 256

// keepBuildLog remembers a build that has failed on another machine, whose log this machine's Nix doesn't have. It can't be
// written yet, because a build host works before the report has a name.
func (l *hostLogs) keepBuildLog(p report.Progress) {
	if p.Builds == nil || p.Builds.Failure == nil || p.Builds.Failure.Log == "" {
		return
	}
	isElsewhere := p.Node != "" || p.Builds.Machine != ""
	if isElsewhere && len(l.failedBuilds) < maxBuildLogs {
		l.failedBuilds = append(l.failedBuilds, p)
	}
}

// AddBuildLogs writes the logs of the builds that a result names to its node's file. Call it before [Writer.EndLog].
func (w *Writer) AddBuildLogs(r report.Result) {
	for _, p := range w.hosts.failedBuilds {
		failure := p.Builds.Failure
		isOfOtherHost := p.Node != "" && p.Node != r.Node
		if isOfOtherHost || !strings.Contains(r.Reason.Whole(), failure.Derivation) {
			continue
		}
		for line := range strings.SplitSeq("the log of "+failure.Derivation+" ends with:\n"+failure.Log, "\n") {
			w.hosts.add(report.Progress{Time: p.Time, Node: r.Node, Phase: report.Build, Text: line, FromHost: true})
		}
	}
}
