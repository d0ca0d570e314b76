package pipeline

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAMarkCountsUnlessAReportShowsItsDeploy(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(1700000000+second, 0) }
	failedAt := func(second int64) []history.Run {
		var run history.Run
		run.Verb, run.Goal, run.Time = string(Apply), "switch", at(second)
		run.Nodes, run.Results = []string{"web"}, []report.Result{{Node: "web", Verdict: verdict.Unreachable, HostChanged: verdict.No}}
		return []history.Run{run}
	}
	for name, tt := range map[string]struct {
		runs  []history.Run
		marks []int64
		// want is the time of the mark that counts; 0 if none does.
		want int64
	}{
		"no mark":             {nil, nil, 0},
		"no report":           {nil, []int64{10}, 10},
		"the newer of two":    {nil, []int64{20, 10}, 20},
		"an older report":     {failedAt(5), []int64{10}, 10},
		"its own report":      {failedAt(10), []int64{10}, 0},
		"that of a later run": {failedAt(15), []int64{10}, 0},
	} {
		h := History{runs: slices.Values(tt.runs), attemptMarks: []string{t.TempDir() + "/removed"}}
		for _, second := range tt.marks {
			mark := t.TempDir()
			if err := os.Chtimes(mark, at(second), at(second)); err != nil {
				t.Fatal(err)
			}
			h.attemptMarks = append(h.attemptMarks, mark)
		}
		if got := h.unreportedAttempt(); (got == nil) != (tt.want == 0) || got != nil && !got.Time.Equal(at(tt.want)) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
