package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func written(t *testing.T, p Page) string {
	t.Helper()
	var b strings.Builder
	if err := p.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestPage(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	rest := written(t, Page{
		Outcome: "1 of 4 as wanted", Began: at(0), Summary: &report.Summary{Seconds: 20, ExitCode: 1},
		Phases: []report.Phase{
			{Name: report.Evaluate, OK: true, Time: at(2), Seconds: 2},
			{Node: "db", Name: report.Switch, Time: at(20), Seconds: 10, Output: "starting billing.service"},
			{Node: "web", Name: report.Copy, OK: true, Time: at(9), Seconds: 4, Copied: &report.Copied{WireBytes: 400}},
		},
		Results: []report.Result{
			{Node: "web", Verdict: verdict.Switched},
			{Node: "edge1", Verdict: verdict.Unreachable, Reason: message.Of("the jump host is down")},
			{Node: "edge2", Verdict: verdict.Unreachable, Reason: message.Of("the jump host is down")},
			{Node: "db", Verdict: verdict.Degraded, HostChanged: verdict.Yes, Commands: []report.Command{{Purpose: "go back", Line: "deploy-ssh rollback --on db"}}},
		},
	})
	for _, want := range []string{
		"<h1>1 of 4 as wanted", "exit code 1", "degraded", "deploy-ssh rollback --on db", "edge1</a>, <a", "the jump host is down", "Timeline",
		`"evaluate" style="left:0.00%;width:10.00%"`,
		"<b>web", `good">switched`, `"copy" style="left:25.00%;width:20.00%"`, "400 B sent, 100 B/s",
		"<b>db", `failed">degraded`, `"broke" style="left:50.00%;width:50.00%"`, "starting billing.service",
	} {
		_, after, found := strings.Cut(rest, want)
		if !found {
			t.Fatalf("%q does not follow in:\n%s", want, rest)
		}
		rest = after
	}
}

func TestPageKeepsLineEnds(t *testing.T) {
	const two = "one\ntwo"
	page := written(t, Page{
		Phases:  []report.Phase{{Node: "web", Name: report.Switch, OK: true, Detail: two, Output: two}},
		Results: []report.Result{{Node: "web", Verdict: verdict.Unknown, Reason: message.Of(two), Notes: message.Each(two)}},
	})
	if strings.Contains(page, `\n`) || strings.Count(page, two) != 5 {
		t.Error(page)
	}
}

func TestNoTextBecomesPartOfAPage(t *testing.T) {
	const x = "\"'></pre><script>\x1b\u202e"
	page := written(t, Page{
		Source:  x,
		Phases:  []report.Phase{{Node: "web", Name: report.Switch, OK: true, Step: x, Detail: x, Output: x}},
		Results: []report.Result{{Node: "web", Verdict: verdict.Unknown, Reason: message.Of(x), Next: x, Toplevel: x, Notes: message.Each(x), Commands: []report.Command{{Purpose: x, Line: x}}}},
	})
	for _, bad := range []string{"<script", "\x1b", "\u202e", "NaN", "ZgotmplZ", "://"} {
		if strings.Contains(page, bad) {
			t.Errorf("the page contains %q", bad)
		}
	}
}
