package fleet

import (
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// A request for the lock that fails has not taken it, so no step may begin.
func TestFailedRequestForTheLock(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, kind := range []hosttest.FaultKind{hosttest.FaultDenied, hosttest.FaultGone} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("n")
			m.Fault = &hosttest.Fault{Kind: kind, At: "phase copy", Late: true}
			m.Checks = map[string]bool{}
			got := s.runSteps(t.Context(), toplevel, "n", "", "", func(f *Fleet) { f.Goal = "boot" })
			if r := got.results[0]; r.Verdict.Good() || s.HasCall("n finalize") || r.HostChanged != "no" {
				t.Errorf("%s: %s (%s), changed: %s; calls: %s", kind, r.Verdict, r.Reason.Whole(), r.HostChanged, s.CallsOf("n"))
			}
		})
	}
}

// A reboot undoes --goal test. The test login after the last step may be all that notices it.
func TestRebootAtTheLastLogin(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "n", "", "warm!", "")
		got := s.runSteps(t.Context(), toplevel, "n", "", "warm!", func(f *Fleet) {
			emit := f.Emit
			f.Goal = "test"
			f.Emit = func(r report.Record) {
				emit(r)
				if r.Phase != nil && r.Phase.Name == report.After {
					s.Nodes["n"].Fault = &hosttest.Fault{Kind: hosttest.FaultReboot, At: "login"}
				}
			}
		})
		if got.verdicts() != "n rebooted" {
			t.Errorf("%s; the host runs %s", got.verdicts(), s.Nodes["n"].Running)
		}
	})
}
