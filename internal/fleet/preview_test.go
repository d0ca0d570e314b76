package fleet

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// After a preview, only hosts that it showed as changing get a deploy, and only while they are as it saw them.
func TestRunKeepsToItsPreview(t *testing.T) {
	toplevel, other := hosttest.WriteSystem(t, "new"), hosttest.WriteSystem(t, "other")
	for _, goal := range []job.Goal{job.GoalSwitch, job.GoalTest} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "same moved mended")
			f.Goal, s.Nodes["mended"].ExtraFacts = goal, "machine x"
			var shown []report.Planned
			s.watch(f, nodes, func() { shown = f.Preview(t.Context(), nodes, nil) })
			want := map[job.Goal]string{job.GoalSwitch: "[copy activate boot-entry]", job.GoalTest: "[copy activate]"}[goal]
			if fmt.Sprint(shown[0].Actions) != want || shown[2].Verdict == "" {
				t.Fatalf("%s: the actions %v, and the verdict %q", goal, shown[0].Actions, shown[2].Verdict)
			}
			s.Nodes["moved"].Running, s.Nodes["mended"].ExtraFacts = other, ""
			results := s.apply(t.Context(), f, nodes, nil)
			if !results[0].Verdict.Good() || results[1].Verdict != verdict.Stale || results[2].Verdict != shown[2].Verdict || len(s.NodeCalls["mended"]) > 0 {
				t.Errorf("%s: %s, %s and %s; the last host got %q", goal, results[0].Verdict, results[1].Verdict, results[2].Verdict, s.NodeCalls["mended"])
			}
		})
	}
}
