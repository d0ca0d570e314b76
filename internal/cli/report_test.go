package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// The list of runs fits 80 columns, shows every run and its goal.
func TestListOfRuns(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "reports")
	began := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	origin := history.Origin{
		By: &host.Deployer{User: "ann", Machine: "laptop"}, Subject: "web: enable nginx",
		Revision: &host.Revision{Commit: strings.Repeat("1a", 20), Dirty: true},
	}
	keep := func(verb, goal, source string, end *report.Summary, verdicts ...verdict.Verdict) {
		t.Helper()
		began = began.Add(time.Minute)
		w := history.NewWriter(dir, history.Head{Verb: verb, Map: "m", Goal: goal, Time: began, Origin: origin})
		defer w.Close()
		plan := &report.Plan{}
		records := []report.Record{{Run: &report.Run{Source: source, Goal: goal}}, {Plan: plan}}
		for i, v := range verdicts {
			plan.Nodes = append(plan.Nodes, fmt.Sprint("web", i))
			records = append(records, report.Record{Result: &report.Result{Node: plan.Nodes[i], Verdict: v, Class: v.Row().Class}})
		}
		if end != nil {
			records = append(records, report.Record{Summary: end})
		}
		for _, r := range records {
			if err := w.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	keep("apply", "switch", ".#nodes", &report.Summary{}, verdict.Switched, verdict.Unchanged)
	origin = history.Origin{} // as in the reports of earlier releases
	keep("apply", "build", "github:example/a-fleet-of-hosts/main#deploy.nodes", &report.Summary{}, verdict.Staged, verdict.BuildFailed)
	keep("rollback", "dry-activate", ".#nodes", &report.Summary{Interrupted: true}, verdict.Staged, verdict.NotStarted)
	keep("apply", "boot", ".#nodes", nil, verdict.Staged)

	code, out, errs := call(t, nil, "report", "--list", "--report", dir)
	if code != verdict.ExitGood || errs != "" {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	for line := range strings.Lines(out) {
		if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 80 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
	entries := strings.Split(out, "\n\n")
	for i, facts := range [][]string{
		{"run 20260131T120400.000Z-", "apply --goal boot: 1 of 1 succeeded, cut off", "staged: web0"},
		{"rollback --goal dry-activate: 1 of 2 dry-activated, interrupted", "not-started: web1"},
		{"github:example/a-fleet-of-hosts/main#deploy.nodes", "built: web0", "build-failed: web1"},
		{report.When(began.Add(-3 * time.Minute)), "ann@laptop", "1a1a1a1a (with uncommitted changes) web: enable nginx", "apply: 2 of 2 succeeded", "switched: web0"},
	} {
		for _, fact := range facts {
			if len(entries) != 4 || !strings.Contains(entries[i], fact) {
				t.Fatalf("entry %d lacks %q:\n%s", i, fact, out)
			}
		}
	}

	_, out, _ = call(t, nil, "report", strings.Fields(out)[1], "--report", dir)
	if !strings.Contains(out, "apply .#nodes, goal boot, started 2026-01-31") || !strings.HasSuffix(out, "\n1 node succeeded, in 0.0s\n") {
		t.Errorf("a run is shown as\n%s", out)
	}

	file := filepath.Join(dir, "run.html")
	_, _, errs = call(t, nil, "report", "--report", dir, "--html", file)
	page, _ := os.ReadFile(file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 || !strings.Contains(string(page), "<h1>1 of 1 succeeded, cut off") {
		t.Errorf("the page: %v, %v, %s\n%s", info, err, errs, page)
	}
}
