package screen

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// screenOf shows records on a terminal, and returns what stays on its two streams.
func screenOf(t *testing.T, text *Text, records ...report.Record) (stdout, stderr string) {
	t.Helper()
	var out, errs strings.Builder
	text.Out, text.Err = &out, &errs
	for _, r := range records {
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	return out.String(), errs.String()
}

func terminal() *Text {
	return &Text{Width: 80, ErrWidth: 80, LongForm: "deploy-ssh report", Board: &Board{Width: func() int { return 80 }}}
}

func TestGoodDeploySaysWhatItDid(t *testing.T) {
	r := report.Result{
		Node: "web", Verdict: verdict.Switched, From: &host.Systems{Generation: 5}, To: &host.Systems{Generation: 4}, Rollback: true,
		Changes: &report.Changes{Restarted: []string{"nginx.service"}, Secrets: []string{"token"}, Stopped: []string{"old\n\x1b[2J.service"}},
		Notes:   message.Each("probed again: the first probe was 70 s old", "reboot advised for the new kernel"),
	}
	for name, text := range map[string]*Text{"terminal": terminal(), "log": {}, "verbose": {Width: 80, Verbose: true}} {
		out, _ := screenOf(t, text, report.Record{Result: &r}, report.Record{Summary: &report.Summary{}})
		for _, want := range []string{"rolled back", "as requested, from generation 5 to 4", "restarted: nginx.service", "secrets: token", "reboot advised", `old\n\x1b[2J`} {
			if !strings.Contains(out, want) {
				t.Errorf("%s lacks %q:\n%s", name, want, out)
			}
		}
		if strings.Contains(out, "probed again") != text.Verbose {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}

func TestAnUndoneRollbackDoesNotReadLikeASuccess(t *testing.T) {
	for _, isRollback := range []bool{false, true} {
		r := report.Result{Node: "web", Verdict: verdict.RolledBack, Rollback: isRollback, Reason: message.Of("no new login succeeded")}
		screens := map[string]string{"brief": Brief{Results: []report.Result{r}}.String()}
		for name, text := range map[string]*Text{"terminal": terminal(), "log": {}, "markdown": {Markdown: true}} {
			out, errs := screenOf(t, text, report.Record{Result: &r}, report.Record{Summary: &report.Summary{}})
			screens[name] = errs + out
		}
		for name, shown := range screens {
			if strings.Contains(shown, "rollback failed") != isRollback || strings.Contains(shown, "rolled back") == isRollback {
				t.Errorf("%s, rollback %v:\n%s", name, isRollback, shown)
			}
		}
	}
}

func TestChangesOfAFleetFitAScreen(t *testing.T) {
	results := alike("web", 12, verdict.Switched, "")
	for i := range results {
		results[i].Changes = &report.Changes{}
		for n := range 40 {
			results[i].Changes.Restarted = append(results[i].Changes.Restarted, fmt.Sprintf("u%d.service", n))
		}
	}
	if got := summaryOf(*terminal(), results); strings.Count(got, "u0.service") != 1 || !strings.Contains(got, "and 32 more") || Height(got, 80) > ScreenRows {
		t.Error(got)
	}
	if got := summaryOf(Text{}, results); !strings.Contains(got, "u39.service") {
		t.Errorf("a log lacks a unit:\n%s", got)
	}
}

func TestFailureSaysEachThingOnce(t *testing.T) {
	const hostLog = "/run/deploy-ssh/1/test.log"
	row := verdict.Degraded.Row()
	r := report.Result{
		Node: "web", Verdict: row.Verdict, HostChanged: row.HostChanged, Meaning: "The host runs it.", Log: "/state/web.log",
		Reason: message.Of("app.service failed: no database\nfailed units: app.service; did not start: b.service\nlog on the host: " + hostLog),
		Messages: message.List{
			verdict.FailedUnits([]string{"app.service"}), {Kind: message.UnitLog, Units: []string{"app.service"}},
			{Kind: message.HostLog, Text: "log on the host: " + hostLog, File: hostLog},
		},
		Commands: []report.Command{{Purpose: "look", Line: "deploy-ssh exec web -- tail " + hostLog}, {Purpose: "go back", Line: "deploy-ssh rollback web --to 4"}},
	}
	hostSays := func(text string) report.Record {
		return report.Record{Progress: &report.Progress{Node: "web", Phase: report.Switch, Text: text, FromHost: true}}
	}
	out, errs := screenOf(t, terminal(), report.Record{Run: &report.Run{Source: "."}}, report.Record{Plan: &report.Plan{Nodes: []string{"web"}}}, report.Record{Announce: &report.Announce{Node: "web"}},
		hostSays("warning: the following units failed: app.service"), report.Record{Progress: &report.Progress{Node: "web", Text: "app.service: rolling back", Transient: true}},
		report.Record{Result: &r}, report.Record{Summary: &report.Summary{}})
	if errs != "" || strings.Count(out, "app.service") != 1 || strings.Contains(out, hostLog) {
		t.Errorf("%s%s", errs, out)
	}
	rest := out
	for _, want := range []string{"no database", "b.service", r.Meaning, "deploy-ssh rollback web --to 4", r.Log} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order:\n%s", want, out)
		}
	}

	if log := summaryOf(Text{}, []report.Result{r}); strings.Count(log, "app.service") != 1 || !strings.Contains(log, hostLog) {
		t.Errorf("in a log:\n%s", log)
	}

	// Nothing else names the second unit, or leads to a log.
	r.Reason, r.Log, r.Commands = message.Of("app.service failed: no database\nfailed units: app.service, c.service\nlog on the host: "+hostLog), "", nil
	r.Messages[0] = verdict.FailedUnits([]string{"app.service", "c.service"})
	if out := summaryOf(*terminal(), []report.Result{r}); !strings.Contains(out, "c.service") || !strings.Contains(out, hostLog) {
		t.Error(out)
	}
}

func TestLogPathStaysOnOneLine(t *testing.T) {
	const log = "/.local/state/deploy-ssh/run-20260131T120000.000Z-1234567.logs/web1.log"
	text := terminal()
	text.Home = "/home/alice"
	got := summaryOf(*text, []report.Result{{Node: "web1", Verdict: verdict.Partial, Log: text.Home + log}})
	if !strings.Contains(got, " ~"+log+"\n") || Height(got, 80) != strings.Count(got, "\n") {
		t.Error(got)
	}
}

func TestHostOutputStaysOnlyIfItExplainsAFailure(t *testing.T) {
	for v, stays := range map[verdict.Verdict]bool{verdict.Unknown: false, verdict.NoLogin: false, verdict.WentBack: false, verdict.Partial: true} {
		_, errs := screenOf(t, terminal(), report.Record{Progress: &report.Progress{Node: "web", Phase: report.Switch, Text: "setting up /etc...", FromHost: true}},
			report.Record{Result: &report.Result{Node: "web", Verdict: v}})
		if strings.Contains(errs, "setting up") != stays {
			t.Errorf("%s: %q", v, errs)
		}
	}
}

func TestCountdown(t *testing.T) {
	text, now := terminal(), time.Unix(100, 0)
	text.Out, text.Err = io.Discard, io.Discard
	view := func(after time.Duration, p report.Progress) string {
		p.Node, p.Phase = "web", report.Switch
		if err := text.Handle(report.Record{Progress: &p}); err != nil {
			t.Fatal(err)
		}
		return text.Board.Lines(now.Add(after), 10, false)[0]
	}
	screenOf(t, text, report.Record{Announce: &report.Announce{Node: "web", Time: now}})
	view(0, report.Progress{RollbackAt: now.Add(30 * time.Second), Meter: true})
	if line := view(7*time.Second, report.Progress{Text: "lost contact", Transient: true}); !strings.Contains(line, "rollback in 23s") || !strings.Contains(line, "lost contact") {
		t.Error(line)
	}
	if line := view(8*time.Second, report.Progress{RollbackAt: now.Add(8 * time.Second), Meter: true}); strings.Contains(line, "rollback") {
		t.Errorf("after the timer has stopped: %s", line)
	}
}
