package fleet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func withCanary(f *Fleet) {
	recordsRun(f)
	f.Rollout = rollout.Policy{Canary: 1, Pause: time.Minute}
	f.Call = advice.Call{Verb: "apply", Repeats: true}
}

// siteWithLateFailure has a canary a that has failed in its pause.
func siteWithLateFailure(t *testing.T, toplevel string, event func(*hosttest.Node)) (*site, []nodemap.Node) {
	s, nodes := watchSite(t, toplevel)
	got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
		withCanary(f)
		afterResult(f, s.Nodes["a"], event)
	})
	if got.results[0].Verdict.Good() {
		t.Fatal(got.verdicts())
	}
	return s, nodes
}

func TestAServiceIsStartedAgain(t *testing.T) {
	toplevel, urgent := hosttest.WriteSystem(t, "new"), hosttest.WriteSystem(t, "urgent")
	const stopped = "a degraded, b not-started, c not-started"
	for name, c := range map[string]struct {
		lasts, bypass bool
		behind, want  string
	}{
		"the outage is over":       {false, false, toplevel, "a unchanged, b switched, c switched"},
		"it lasts":                 {true, false, toplevel, stopped},
		"it blocks another change": {true, true, urgent, stopped},
		"the host goes alone":      {true, false, "", "a degraded"},
	} {
		for _, strategy := range []rollout.Strategy{rollout.Serial, rollout.Lockstep} {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := siteWithLateFailure(t, toplevel, (*hosttest.Node).BeginOutage)
				s.Nodes["a"].InOutage = c.lasts
				if c.behind == "" {
					nodes = nodes[:1]
				} else {
					nodes[1].Toplevel = storepath.MustParse(c.behind)
				}
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					withCanary(f)
					f.Rollout.Strategy = strategy
				})
				commands := fmt.Sprint(got.results[0].Commands)
				if got.verdicts() != c.want || strings.Count(s.CallsOf("a"), "revive") != 1 || strings.Contains(commands, "apply --on b,c") != c.bypass {
					t.Errorf("%s, %s: got %s and %s after the calls %s", name, strategy, got.verdicts(), commands, s.CallsOf("a"))
				}
			})
		}
	}
}

func TestARollbackReturnsToARecoveredSystem(t *testing.T) {
	second, third := hosttest.WriteSystem(t, "second"), hosttest.WriteSystem(t, "third")
	for name, event := range map[string]func(*hosttest.Node){"unit": (*hosttest.Node).BeginOutage, "check": func(m *hosttest.Node) { m.Checks["up"] = false }} {
		for _, recovers := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := siteWithLateFailure(t, second, event)
				a := s.Nodes["a"]
				mend := func() {
					a.RepairUnits("late.service")
					a.Checks["up"] = true
				}
				a.Generations[7] = hosttest.EarlierSystem
				a.Update(func() { a.After(30*time.Second, mend) }) // during the next switch
				if recovers {
					a.Update(mend)
				}
				nodes[0].Toplevel = storepath.MustParse(third)
				s.runNodes(t.Context(), nodes[:1], recordsRun)
				got := s.runNodes(t.Context(), []nodemap.Node{{Name: "a"}}, func(f *Fleet) { f.Rollback = &rollback.Request{} })
				if got.verdicts() != "a switched" || (a.Running == second) != recovers {
					t.Errorf("%s, recovers %t: %s on %s", name, recovers, got.verdicts(), a.Running)
				}
			})
		}
	}
}
