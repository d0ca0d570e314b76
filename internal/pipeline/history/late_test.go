package history

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestLateFailures(t *testing.T) {
	run := func(goal string, result, late verdict.Verdict, summary *report.Summary) Run {
		r := Run{Head: Head{Goal: goal}, Nodes: []string{"a"}, Summary: summary}
		r.add(report.Record{Result: &report.Result{Node: "a", Verdict: result, Class: result.Row().Class}})
		if late != "" {
			r.add(report.Record{LateFailure: &report.LateFailure{Node: "a", Verdict: late}})
		}
		return r
	}
	ended := &report.Summary{}
	runs := map[string]Run{
		"late":        run("switch", verdict.Switched, verdict.Degraded, ended),
		"lost":        run("switch", verdict.Unchanged, verdict.Unknown, ended),
		"good":        run("switch", verdict.Unchanged, "", ended),
		"test":        run("test", verdict.Staged, "", ended),
		"push":        run("push", verdict.Staged, "", ended),
		"down":        run("switch", verdict.Unreachable, "", ended),
		"killed":      run("switch", verdict.Unchanged, "", nil),
		"interrupted": run("switch", verdict.Unchanged, "", &report.Summary{Interrupted: true}),
	}
	for newestFirst, want := range map[string]bool{
		"late good": true, "good late": false, "test late": false, "lost": false, "lost push down killed interrupted late": true,
	} {
		var all []Run
		for name := range strings.FieldsSeq(newestFirst) {
			all = append(all, runs[name])
		}
		if got := LateFailures(slices.Values(all))["a"]; (got != nil) != want {
			t.Errorf("%s: got %+v", newestFirst, got)
		}
	}
	for late, want := range map[verdict.Verdict]verdict.Verdict{verdict.Degraded: verdict.Degraded, "of-a-later-release": verdict.Unknown} {
		if got := Lasts([]Run{run("switch", verdict.Switched, late, nil)})[0]; got.Good || got.Verdict != want {
			t.Errorf("a retry sees %s as %+v", late, got)
		}
	}
}
