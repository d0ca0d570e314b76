package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestThingsAreSaidOnce(t *testing.T) {
	terminal := func() Text { return Text{Width: 80, Board: &Board{Width: func() int { return 80 }}} }
	noted := report.Result{Verdict: verdict.Switched, Notes: message.Each("saved its key")}
	built := report.Result{Verdict: verdict.Staged, Built: []string{"/nix/store/system"}}
	for _, tt := range []struct {
		name   string
		text   Text
		goal   string
		result report.Result
		word   string
		times  int
	}{
		{"a result in a terminal", terminal(), report.GoalSwitch, noted, "switched", 1},
		{"a note in one log", Text{OneLog: true}, report.GoalSwitch, noted, "saved its key", 1},
		{"a note in each of two logs", Text{}, report.GoalSwitch, noted, "saved its key", 2},
		{"a build in a terminal", terminal(), report.GoalBuild, built, "web", 1},
		{"a build in a pipe", Text{}, report.GoalBuild, built, "web", 1},
		{"secrets say nothing about the system", terminal(), report.GoalSecrets, report.Result{Verdict: verdict.Unchanged}, "up to date", 0},
	} {
		var log strings.Builder
		tt.text.Out = &log
		tt.text.Err = &log
		tt.result.Node = "web"
		for _, r := range []report.Record{
			{Run: &report.Run{Goal: tt.goal}},
			{Plan: &report.Plan{Nodes: []string{"web", "db"}}},
			{Announce: &report.Announce{Node: "web"}},
			{Phase: &report.Phase{Node: "web", Name: report.Connect, OK: true, Notes: tt.result.Notes.Whole()}},
			{Result: &tt.result},
			{Summary: &report.Summary{}},
		} {
			if err := tt.text.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.Count(log.String(), tt.word); got != tt.times {
			t.Errorf("%s: %q appears %d times, want %d:\n%s", tt.name, tt.word, got, tt.times, &log)
		}
	}
}
