package screen

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

// historyText has a row for each change of the fleet, and then the hosts that didn't answer.
func historyText(h report.FleetHistory, s report.Summary, on Layout) string {
	rows := [][]string{{"WHEN (UTC)", "WHO", "CHANGE", "HOSTS"}}
	for _, c := range h.Changes {
		rows = append(rows, []string{minuteOf(c.Time), whoChanged(c), whatItWas(c), howItEnded(c)})
	}
	var answered, failed []report.Result
	for _, n := range h.Nodes {
		r := report.Result{Node: n.Node, Verdict: n.Verdict, Reason: message.Of(n.Reason), Notes: message.Each(n.Notes...)}
		if n.Verdict == "" {
			answered = append(answered, r)
		} else {
			failed = append(failed, r)
		}
	}
	table := ""
	switch {
	case len(h.Changes) > 0:
		table = wrappedTable(rows, nil, on.Width)
	case len(answered) > 0:
		table = "The hosts that answered remember no change.\n"
	}
	s.FailedBy = report.GroupByVerdict(failed)
	return table + on.notes("", answered) + "\n" + on.Failures(failed) + Flow("", ending(len(h.Nodes), len(answered), "answered", s), "", on.Width)
}

func minuteOf(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") }

func whoChanged(c timeline.Change) string {
	if c.Kind == timeline.OtherTool {
		return "another tool"
	}
	return cmp.Or(report.Printable(strings.Join(lists.Distinct(lists.Map(c.By, host.Deployer.Person)), ", ")), "-")
}

// whatItWas names the commit, unless the hosts got different ones.
func whatItWas(c timeline.Change) string {
	commit := ""
	if revisions := slices.Compact(lists.Map(c.Revisions, report.ShortRevision)); len(revisions) == 1 {
		commit = report.Printable(revisions[0])
	}
	switch {
	case c.Kind == timeline.Rollback && commit != "":
		return "back to " + commit
	case c.Kind == timeline.Rollback, c.Kind == timeline.Secrets:
		return string(c.Kind)
	}
	return cmp.Or(commit, "-")
}

// howItEnded has a line for each result, with its hosts, and one with the time if the change reached a host later.
func howItEnded(c timeline.Change) string {
	word := func(o timeline.Outcome) string {
		v, isRollback := verdict.Verdict(o.Result), c.Kind == timeline.Rollback
		if v.Is(verdict.Undone) && !isRollback {
			return "failed and rolled back"
		}
		return VerdictWord(v, isRollback)
	}
	name := func(o timeline.Outcome) string { return strings.TrimSuffix(o.Node+"."+o.Profile, ".") }
	var lines []string
	for _, same := range report.GroupBy(c.Hosts, word) {
		lines = append(lines, report.Printable(word(same[0])+": "+strings.Join(lists.Map(same, name), ", ")))
	}
	if last := minuteOf(c.LastTime()); last != minuteOf(c.Time) {
		lines = append(lines, "last on "+last)
	}
	return strings.Join(lines, "\n")
}
