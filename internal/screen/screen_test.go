package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// alike makes n results. NODE in a text stands for the node's name.
func alike(prefix string, n int, v verdict.Verdict, reason string, commands ...report.Command) (results []report.Result) {
	for i := range n {
		row, node := v.Row(), fmt.Sprint(prefix, i+1)
		own := strings.NewReplacer("NODE", node, "ADDRESS", fmt.Sprint("10.0.0.", i+1)).Replace
		r := report.Result{Node: node, Verdict: v, HostChanged: row.HostChanged, Meaning: row.Meaning, Next: row.Next, Reason: message.Of(own(reason)), Seconds: 12}
		for _, c := range commands {
			r.Commands = append(r.Commands, report.Command{Purpose: c.Purpose, Line: own(c.Line)})
		}
		results = append(results, r)
	}
	return results
}

func summaryOf(text Text, results []report.Result) string {
	text.results = results
	return text.resultsText(*report.Summarize(results, false, time.Minute))
}

func TestSummaryFitsAScreen(t *testing.T) {
	again := report.Command{Purpose: "again", Line: "deploy-ssh apply --retry-failed"}
	degraded := func(n int) []report.Result {
		return alike("db", n, verdict.Degraded, "billing.service failed: could not connect to server: Connection refused (port 5432)",
			report.Command{Purpose: "look", Line: "deploy-ssh exec --on NODE --root -- journalctl -u billing"}, report.Command{Purpose: "go back", Line: "deploy-ssh rollback --on NODE"}, again)
	}
	down := func(n int) []report.Result {
		return alike("edge", n, verdict.Unreachable, "connecting to NODE: ssh: connect to host ADDRESS port 22: No route to host", again)
	}
	good := func(n int) []report.Result {
		results := alike("web", n, verdict.Switched, "")
		for i := range 2 {
			results[i].Notes = message.Each("reboot advised for the new kernel")
		}
		return results
	}
	key := alike("mail", 1, verdict.HostKeyRefused, `connecting to NODE: the host shows a different key than the saved one
  expected: ssh-ed25519 SHA256:0Jv5b1m6mXkq2cW0m9n3o7p1r5t9v3x7z1B5D9F3H7J (/home/alice/.ssh/known_hosts:7)
  shown:    ssh-ed25519 SHA256:9Kw4c2n7nYlr3dX1n0o4p8q2s6u0w4y8a2C6E0G4I8K
if it was reinstalled, remove the old key and run again:
  ssh-keygen -f /home/alice/.ssh/known_hosts -R NODE
Host key verification failed.`, again)
	for name, results := range map[string][]report.Result{
		"three":       slices.Concat(degraded(1), good(2)),
		"twelve":      slices.Concat(degraded(1), key, down(1), good(9)),
		"night":       slices.Concat(degraded(1), key, down(3), good(6), alike("app", 1, verdict.Unknown, "the connection was lost", report.Command{Purpose: "look", Line: "deploy-ssh status --on NODE"}, again)),
		"hundred":     slices.Concat(degraded(3), down(30), good(47), alike("app", 20, verdict.NotStarted, "too many nodes have failed", again)),
		"shared-file": alike("web", 12, verdict.EvalFailed, screentest.TracedError),
		"long-log":    alike("web", 12, verdict.BuildFailed, "error: builder for '/s/app.drv' failed;\nlast 25 log lines:"+strings.Repeat("\n> CC main.o", 24)+"\n> no compiler"),
		"derivation":  alike("web", 12, verdict.BuildFailed, screentest.BuildError),
	} {
		t.Run(name, func(t *testing.T) {
			got := summaryOf(Text{Width: 80, LongForm: "deploy-ssh report"}, results)
			screentest.Golden(t, "testdata/summary-"+name+".txt", []byte(got))
			if rows := Height(strings.TrimSpace(got), 80); rows > 23 {
				t.Errorf("%d rows:\n%s", rows, got)
			}
			coloured := summaryOf(Text{Width: 80, LongForm: "deploy-ssh report", OutColours: true}, results)
			if !strings.Contains(coloured, "\x1b[31m"+string(results[0].Verdict)+"\x1b[0m") || ansi.Strip(coloured) != got {
				t.Errorf("with colours:\n%q", coloured)
			}
			words := func(s string) string { return strings.Join(strings.Fields(s), " ") }
			unkept := words(summaryOf(Text{Width: 80}, results))
			for _, r := range results {
				if cause := words(report.Causes(r.Verdict, r.Reason.Whole())[0]); !strings.Contains(unkept, cause) {
					t.Errorf("a run without a report loses %q", cause)
				}
			}
			for _, text := range []Text{{}, {Width: 80, Verbose: true}} {
				whole := words(summaryOf(text, results))
				for _, r := range results {
					for _, want := range slices.Concat(report.Causes(r.Verdict, r.Reason.Whole()), r.Notes.Whole(), []string{r.Node + " " + string(r.Verdict), r.Next}) {
						if !strings.Contains(whole, words(want)) {
							t.Errorf("the long form lacks %q", want)
						}
					}
				}
			}
		})
	}
}

// However short a summary must be, a node never gets the cause, advice or state of another one.
func TestSummaryKeepsDifferences(t *testing.T) {
	results := alike("web", 60, verdict.Unreachable, "NODE: no route")
	results[20].Reason, results[30].Next, results[40].HostChanged = message.Of("unknown name"), "Start the jump host.", verdict.Maybe
	got := summaryOf(Text{Width: 80, LongForm: "deploy-ssh report"}, results)
	for _, want := range []string{"web21  unreachable (host not changed)  unknown name", "web31: no route\n       next   Start the jump host.", "web41  unreachable (host may have changed)"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in:\n%s", want, got)
		}
	}
}

func TestSelecting(t *testing.T) {
	for line, want := range map[string]string{
		"deploy-ssh rollback --on a":           "deploy-ssh rollback --on a,b",
		"deploy-ssh exec --on a -- x --on a y": "deploy-ssh exec --on a,b -- x --on a y",
		"deploy-ssh rollback --on ab":          "",
		"deploy-ssh exec -- x --on a":          "",
		"deploy-ssh rollback a --to 3":         "deploy-ssh rollback a b --to 3",
		"deploy-ssh status ./fleet a":          "deploy-ssh status ./fleet a b",
		"deploy-ssh apply --replace a":         "",
		"deploy-ssh exec -- a":                 "",
		"other --on a":                         "",
	} {
		if got := selecting(line, "a", []string{"a", "b"}); got != cmp.Or(want, line) {
			t.Errorf("%q became %q", line, got)
		}
	}
}
