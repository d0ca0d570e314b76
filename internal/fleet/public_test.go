package fleet

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// checkPublicFormats fails if --brief, Markdown or annotations show what a program on a simulated host has printed.
func checkPublicFormats(t testing.TB, records []report.Record) {
	t.Helper()
	var markdown, log strings.Builder
	github := screen.NewCI(func(name string) string { return map[string]string{"GITHUB_ACTIONS": "true"}[name] }, &log)
	text := &screen.Text{Out: &markdown, Err: &strings.Builder{}, Markdown: true, Plans: plan.Form{Markdown: true}, CI: github}
	var results []report.Result
	for _, r := range records {
		if r.Result != nil {
			results = append(results, *r.Result)
		}
		report.Amend(results, r)
		if r.Result == nil && r.LateFailure == nil && r.WatchNote == nil && r.Planned == nil {
			continue
		}
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	if err := text.Handle(report.Record{Summary: &report.Summary{}}); err != nil {
		t.Fatal(err)
	}
	for format, shown := range map[string]string{"--brief": screen.Brief{Results: results}.String(), "Markdown": markdown.String(), "an annotation": log.String()} {
		if strings.Contains(shown, hosttest.Private) {
			t.Errorf("%s quotes a host:\n%s", format, shown)
		}
	}
}
