package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// pastRuns returns the kept runs that included one of the nodes, or all without any.
func pastRuns(p Process, dir string, nodes []string) ([]history.Run, error) {
	var selectors []nodemap.Selector
	for _, word := range nodes {
		more, err := nodemap.ParseSelectors(word)
		if err != nil || strings.Contains(word, "@") || isRef(word) {
			return nil, usageError{fmt.Errorf("%q: expected the name of a node or a glob; history reads a flake only with --hosts", word)}
		}
		selectors = append(selectors, more...)
	}
	where, heads, err := pipeline.Reports(p.deployer(), dir)
	if err != nil {
		return nil, err
	}
	runs, err := history.Load(where, heads...)
	selected := func(node string) bool {
		return slices.ContainsFunc(selectors, func(s nodemap.Selector) bool { return s.Matches(node, nil) })
	}
	return slices.DeleteFunc(runs, func(r history.Run) bool { return len(selectors) > 0 && !slices.ContainsFunc(r.Nodes, selected) }), err
}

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
	entries := lists.Map(all, func(l listed) string { return l.entry(colours, widthOfHelp(w)) })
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
	if l.Undoes != "" {
		command += " --run=" + l.Undoes
	}
	if l.Goal != string(job.GoalSwitch) && l.Goal != l.Verb {
		command += " --goal " + l.Goal
	}
	report.PrintLine(&b, "    %s: %s", command, l.Outcome)

	isRollback := l.Verb == "rollback"
	for _, same := range report.GroupBy(l.Nodes, func(r listedResult) verdict.Verdict { return r.Verdict }) {
		nodes := lists.Map(same, func(r listedResult) string { return r.Node })
		v := same[0].Verdict
		word := screen.VerdictWord(v, isRollback)
		switch {
		case v == verdict.RolledBack && !isRollback:
			word += " by the host"
		case v == verdict.WentBack && !isRollback:
			word += " after a failure"
		case v == verdict.Staged && !job.Goal(l.Goal).ChangesHosts():
			word = screen.Done(l.Goal)
		}
		lines := hanging("      "+word+": ", report.Printable(report.Some(nodes)), width)
		b.WriteString(strings.Replace(lines, word, colours.Of(v, word), 1))
	}
	return b.String()
}
