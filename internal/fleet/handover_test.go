package fleet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestChecksThatMayEnd(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	sickens := func(m *hosttest.Node) { m.Checks["up"] = false }
	vanishes := func(m *hosttest.Node) { m.Disconnected, m.Gone = true, true }
	acts := func(n []nodemap.Node) { n[1].Before = hosttest.ParseSteps("promote!") }
	depends := func(n []nodemap.Node) { n[1].DependsOn, n[1].Awaits = []string{"a"}, []string{"a"} }
	handsOver := func(n []nodemap.Node) { acts(n); depends(n) }
	sleeps := func(n []nodemap.Node) { n[0].After = hosttest.ParseSteps("up? sleep!") }
	for _, tt := range []struct {
		name   string
		pause  time.Duration
		change func([]nodemap.Node)
		event  func(*hosttest.Node)
		want   verdict.Verdict
		says   string
	}{
		{"a handover", 0, handsOver, sickens, verdict.Switched, "since a step of b"},
		{"before the handover", time.Minute, handsOver, sickens, verdict.AfterFailed, "watch = false"},
		{"long after it", 0, handsOver, func(m *hosttest.Node) { m.After(140*time.Second, func() { sickens(m) }) }, verdict.AfterFailed, ""},
		{"a unit fails in it", 0, handsOver, func(m *hosttest.Node) { m.FailUnit("web.service") }, verdict.Degraded, ""},
		{"no step acts", 0, depends, sickens, verdict.AfterFailed, ""},
		{"no dependency", 0, acts, sickens, verdict.AfterFailed, ""},
		{"an indirect dependency", 0, func(n []nodemap.Node) { handsOver(n); n[1].DependsOn = []string{"x"} }, sickens, verdict.AfterFailed, ""},
		{"an unwatched check", time.Minute, func(n []nodemap.Node) { n[0].After[0].Watch = new(false) }, sickens, verdict.Switched, ""},
		{"a host goes to sleep", time.Minute, sleeps, vanishes, verdict.Unknown, "watch = false"},
		{"unwatched", time.Minute, func(n []nodemap.Node) { sleeps(n); n[0].After[1].Watch = new(false) }, vanishes, verdict.Switched, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, nodes := watchSite(t, toplevel)
			tt.change(nodes)
			a := s.runNodes(t.Context(), nodes, func(f *Fleet) {
				f.Rollout = rollout.Policy{Canary: 1, Pause: tt.pause, Watch: time.Minute}
				afterResult(f, s.Nodes["a"], tt.event)
			}).results[0]
			if said := fmt.Sprint(a.Notes.Whole(), a.Next); a.Verdict != tt.want || !strings.Contains(said, tt.says) {
				t.Errorf("%s: got %s: %s %s", tt.name, a.Verdict, a.Reason.Whole(), said)
			}
			if lines := s.Nodes["a"].Changes; a.Verdict.Good() && strings.Contains(lines[len(lines)-1], "unfinished") {
				t.Errorf("%s: the watch has stayed unfinished", tt.name)
			}
		})
	}
}
