package fleet

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A deploy is killed during its switch, and its guard acts at each moment of the next one in turn.
func TestARerunThatComesTooLateBlamesNobody(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	toplevel, overtaken := hosttest.WriteSystem(t, "new"), 0
	for _, late := range []bool{false, true} {
		for skips, struck := 0, true; struck; skips++ {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.Fault = &hosttest.Fault{Kind: hosttest.FaultKill, At: "test", Late: true}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				s.Interrupt = cancel
				s.runSteps(ctx, toplevel, "n", "", "", withSlowGuard)

				fault := hosttest.Fault{Kind: hosttest.FaultTimeUp, At: hosttest.AnyMoment, Late: late, Skips: skips}
				m.Update(func() { m.Gone, m.Killed, m.Faulted, m.Fault = false, false, false, new(fault) })
				r := s.runSteps(t.Context(), toplevel, "n", "", "", withSlowGuard).results[0]
				struck = m.Faulted
				if r.Verdict == verdict.Superseded {
					overtaken++
				}
				if text := strings.ToLower(r.Meaning + r.Next + hosttest.TextOf(r)); strings.Contains(text, "somebody") || strings.Contains(text, "who else") {
					t.Errorf("%v: %s\n%s", fault, r.Verdict, text)
				}
			})
		}
	}
	if overtaken == 0 {
		t.Error("the guard has overtaken no deploy")
	}
}
