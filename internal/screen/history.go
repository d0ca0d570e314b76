package screen

import (
	"cmp"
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
	below := map[int]string{}
	indent := strings.Repeat(" ", len(minuteOf(time.Time{}))+2) // up to the second column
	for _, c := range h.Changes {
		for _, line := range detailsOf(c) {
			below[len(rows)] += Flow(indent, line, indent+"  ", on.Width)
		}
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
		table = wrappedTable(rows, below, on.Width)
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
	name := func(by host.Deployer) string {
		if by.CI {
			return by.Person() + " (CI)"
		}
		return by.Person()
	}
	return cmp.Or(report.Printable(strings.Join(lists.Distinct(lists.Map(c.By, name)), ", ")), "-")
}

// whatItWas names a deploy as rollback takes it: by its commit for --to, or without one by its first run for --run.
func whatItWas(c timeline.Change) string {
	switch commit := onlyCommit(c); {
	case commit != "" && c.Kind == timeline.Rollback:
		return "back to " + commit
	case commit != "":
		return commit
	case c.Kind == timeline.Deploy && len(c.Runs) > 0:
		return c.Runs[0]
	case c.Kind == timeline.Deploy, c.Kind == timeline.OtherTool:
		return "-"
	}
	return string(c.Kind)
}

// onlyCommit is the short hash of the commit that deploy-ssh has given to all hosts of a change; empty if there is no such commit.
func onlyCommit(c timeline.Change) string {
	if len(c.Revisions) != 1 || c.Kind == timeline.OtherTool || !(&host.Revision{Commit: c.Revisions[0]}).Valid() {
		return ""
	}
	return report.ShortRevision(c.Revisions[0])
}

// detailsOf has the lines below a change's row: the reason of a freeze, and the subjects and commits that the row doesn't show.
func detailsOf(c timeline.Change) (lines []string) {
	quoted := func(text string) string { return `"` + report.Printable(text) + `"` }
	if c.Reason != "" {
		lines = append(lines, quoted(c.Reason))
	}
	preposition := "from"
	if c.Kind == timeline.Rollback {
		preposition = "to"
	}
	for _, revision := range c.Revisions {
		var words []string
		if commit := timeline.CommitOf(revision); commit != revision {
			words = append(words, "uncommitted changes on", report.Printable(report.ShortRevision(commit)))
		} else if onlyCommit(c) == "" {
			words = append(words, preposition, report.Printable(report.ShortRevision(commit)))
		}
		if subject := c.Subjects[revision]; subject != "" {
			words = append(words, quoted(subject))
		}
		if len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	if onlyCommit(c) == "" && len(c.Runs) > 1 {
		lines = append(lines, "continued by "+report.Some(c.Runs[1:]))
	}
	return lines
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
