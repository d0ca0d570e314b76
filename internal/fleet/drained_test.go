package fleet

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// The node a fails its health check, b is in its pool, and c is in another one.
func TestADrainedNodeHoldsBackItsPool(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type change = func(f *Fleet, a, b *hosttest.Node)
	const drain, answers = "drain!/>", "answers? enable!>"
	const held, goesOn = ", b not-started, c switched", ", b switched, c switched"
	for name, tt := range map[string]struct {
		before, after string
		change        change
		want          string
	}{
		"it stays drained":       {drain, answers, nil, "a after-failed" + held},
		"it is healthy":          {drain, answers, func(_ *Fleet, a, _ *hosttest.Node) { a.Checks["answers"] = true }, "a switched" + goesOn},
		"it returns to its pool": {drain, "answers?< enable!>", nil, "a returned" + goesOn},
		"its undo fails":         {drain, "answers?< enable!>", func(_ *Fleet, a, _ *hosttest.Node) { a.Checks["stuck"] = true }, "a returned" + held},
		"it is down before the run": {drain, answers, func(_ *Fleet, a, _ *hosttest.Node) {
			a.Refuses = func() error { return hosttest.ErrRefused }
		}, "a unreachable" + goesOn},
		"an earlier run has drained it": {drain, answers, func(_ *Fleet, a, _ *hosttest.Node) {
			a.CopyFails, a.OpenSteps = true, []string{"run-1 before " + toplevel + " drain"}
		}, "a copy-failed" + held},
		"the step has no undo":    {"drain!>", answers, nil, "a after-failed" + goesOn},
		"the step is on the host": {"drain!/", answers, nil, "a after-failed" + goesOn},
		"b skips the step":        {"pooled:" + drain, answers, func(_ *Fleet, _, b *hosttest.Node) { b.Checks["pooled"] = false }, "a after-failed" + goesOn},
		"b is up to date": {drain, answers, func(_ *Fleet, _, b *hosttest.Node) {
			b.Running, b.SystemProfile, b.BootEntry, b.Valid[toplevel] = toplevel, toplevel, toplevel, true
		}, "a after-failed, b unchanged, c switched"},
		"maxFailures decides": {drain, answers, func(f *Fleet, _, _ *hosttest.Node) { f.Rollout.MaxFailures = limit("1") }, "a after-failed" + goesOn},
		"b is drained already, in lockstep": {drain, answers, func(f *Fleet, _, _ *hosttest.Node) {
			f.Rollout.Strategy = rollout.Lockstep
		}, "a after-failed" + goesOn},
		"a rollback": {drain, answers, func(f *Fleet, _, _ *hosttest.Node) { f.Rollback = &rollback.Request{} }, "a after-failed" + goesOn},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				var nodes []nodemap.Node
				for _, name := range []string{"a", "b", "c"} {
					s.Add(name).Checks = map[string]bool{"answers": name != "a", "pooled": true}
					nodes = append(nodes, nodemap.Node{
						Name: name, Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps(tt.before), After: hosttest.ParseSteps(tt.after),
					})
				}
				nodes[2].Before = hosttest.ParseSteps("leave!/>")
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					if tt.change != nil {
						tt.change(f, s.Nodes["a"], s.Nodes["b"])
					}
				})
				if got.verdicts() != tt.want {
					t.Fatalf("got %s\nwant %s", got.verdicts(), tt.want)
				}
				if got.results[1].Verdict == verdict.NotStarted && (s.HasCall("b do drain") || !strings.Contains(got.reason("b"), "a is still drained")) {
					t.Errorf("b: %s\n%s", got.reason("b"), s.NotableCalls())
				}
			})
		})
	}
}
