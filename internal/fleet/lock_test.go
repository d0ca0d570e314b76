package fleet

import (
	"testing"
	"testing/synctest"
)

// A request for the lock that fails has not taken it, so no step may begin.
func TestFailedRequestForTheLock(t *testing.T) {
	toplevel := system(t, "new")
	for _, kind := range []faultKind{faultDenied, faultGone} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.add("n")
			m.fault = &hostFault{kind: kind, at: "phase copy", late: true}
			m.holds = map[string]bool{}
			got := s.runSteps(t.Context(), toplevel, "n", "", "", func(f *Fleet) { f.Goal = "boot" })
			if r := got.results[0]; r.Verdict.Good() || s.has("n finalize") || r.HostChanged != "no" {
				t.Errorf("%s: %s (%s), changed: %s; calls: %s", kind, r.Verdict, r.Reason, r.HostChanged, s.callsOf("n"))
			}
		})
	}
}
