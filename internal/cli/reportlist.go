package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// listed is a run in the answer of report --list --json.
type listed struct {
	Run     string    `json:"run"`
	Time    time.Time `json:"time"`
	Verb    string    `json:"verb"`
	Goal    string    `json:"goal"`
	Source  string    `json:"source"`
	Outcome string    `json:"outcome"`
	history.Origin
	Nodes []listedResult `json:"nodes"`
}

type listedResult struct {
	Node    string          `json:"node"`
	Verdict verdict.Verdict `json:"verdict"`
}

// listRuns prints the runs in the manner of git log.
func listRuns(w io.Writer, colours screen.Colours, runs []history.Run, asJSON bool) error {
	all := []listed{}
	for _, run := range runs {
		l := listed{Run: run.Name, Time: run.Time, Verb: run.Verb, Goal: run.Goal, Source: run.Source, Outcome: outcome(run), Origin: run.Origin}
		l.Nodes = []listedResult{}
		for _, r := range run.EveryResult() {
			l.Nodes = append(l.Nodes, listedResult{r.Node, r.Verdict})
		}
		all = append(all, l)
	}
	if asJSON {
		return printJSON(w, all)
	}
	var entries []string
	for _, l := range all {
		entries = append(entries, l.entry(colours, widthOfHelp(w)))
	}
	_, err := io.WriteString(w, strings.Join(entries, "\n"))
	return err
}

// entry describes one run: when, who, which commit, the outcome, and the hosts by their results.
func (l listed) entry(colours screen.Colours, width int) string {
	var b strings.Builder
	field := func(name, value string) {
		b.WriteString(hanging(fmt.Sprintf("%-8s", name+":"), report.Printable(value), width))
	}
	b.WriteString(colours.Bold("run "+l.Run) + "\n")
	field("Date", report.When(l.Time))
	if l.By != nil {
		field("By", l.By.String())
	}
	if l.Revision.Valid() {
		commit := l.Revision.Commit[:8]
		if l.Revision.Dirty {
			commit += " (with uncommitted changes)"
		}
		field("Commit", commit+" "+l.Subject)
	}
	if l.Source != nodemap.DefaultFlake {
		field("Flake", l.Source)
	}
	command := l.Verb
	if l.Goal != string(job.GoalSwitch) {
		command += " --goal " + l.Goal
	}
	printLine(&b, "    %s: %s", command, l.Outcome)

	var verdicts []verdict.Verdict
	nodes := map[verdict.Verdict][]string{}
	for _, r := range l.Nodes {
		if nodes[r.Verdict] == nil {
			verdicts = append(verdicts, r.Verdict)
		}
		nodes[r.Verdict] = append(nodes[r.Verdict], r.Node)
	}
	for _, v := range verdicts {
		word := string(v)
		switch {
		case v == verdict.Switched && l.Verb == "rollback":
			word = "rolled back"
		case v == verdict.Staged && !job.Goal(l.Goal).ChangesHosts():
			word = screen.Done(l.Goal)
		}
		lines := hanging("      "+word+": ", report.Printable(report.Some(nodes[v])), width)
		b.WriteString(strings.Replace(lines, word, colours.Of(v, word), 1))
	}
	return b.String()
}
