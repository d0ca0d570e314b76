package fleet

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// callsLike returns the steps of the calls that begin with a verb, such as "undo".
func (s *site) callsLike(verb string) string {
	var names []string
	for call := range strings.SplitSeq(s.NotableCalls(), ", ") {
		if step, ok := strings.CutPrefix(call, "n "+verb+" "); ok {
			names = append(names, step)
		}
	}
	return strings.Join(names, " ")
}

func TestAStepsOwnResultDecides(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	during := func(kind hosttest.FaultKind) *hosttest.Fault {
		return &hosttest.Fault{Kind: kind, At: "do migrate", Late: true}
	}
	lost, early := during(hosttest.FaultLost), &hosttest.Fault{Kind: hosttest.FaultLost, At: "do migrate"}
	for name, tt := range map[string]struct {
		before, after string
		fault         *hosttest.Fault
		// holds says that the step has done its work when it cuts the connection.
		holds bool
		// runs is how long the command goes on after the fault.
		runs               time.Duration
		want               verdict.Verdict
		done, undone, open string
	}{
		"it has succeeded":          {before: "dump!/ migrate!/", fault: lost, want: verdict.Switched, done: "dump migrate"},
		"also in after":             {after: "migrate!/< warm!", fault: lost, want: verdict.Switched, done: "migrate warm"},
		"it is still running":       {before: "migrate!/", fault: lost, runs: 5 * time.Minute, want: verdict.Switched, done: "migrate"},
		"the guard has ended":       {before: "migrate!/", fault: during(hosttest.FaultOutage), want: verdict.Switched, done: "migrate"},
		"it has failed":             {before: "dump!/ migrate-/", fault: lost, want: verdict.BeforeFailed, done: "dump migrate", undone: "migrate dump"},
		"and asks for a rollback":   {after: "migrate-/<", fault: lost, want: verdict.WentBack, done: "migrate", undone: "migrate"},
		"its check fails after all": {before: "migrate?~/", fault: lost, want: verdict.BeforeFailed, done: "migrate", undone: "migrate"},
		"it had not begun":          {before: "dump!/ migrate!/", fault: early, want: verdict.Switched},
		"nor on the deployer":       {before: "dump!/ migrate!/>", fault: early, want: verdict.Switched},
		"a reboot has emptied /run": {before: "migrate?!/", fault: during(hosttest.FaultReboot), want: verdict.Rebooted, done: "migrate", undone: "migrate"},
		"only its check can tell":   {before: "migrate?%/", holds: true, want: verdict.Switched, done: "migrate"},
		"no guard waits with us":    {before: "migrate!", fault: during(hosttest.FaultOutage), want: verdict.Switched, done: "migrate"},
		"a reboot has ended the new system": {after: "migrate?!/ enable!>", fault: during(hosttest.FaultReboot),
			want: verdict.Rebooted, done: "migrate", undone: "migrate"},
		"nobody can tell":          {before: "drain!/> dump!/ migrate%/", want: verdict.Unknown, done: "drain dump migrate", open: "drain dump migrate"},
		"nor can its check":        {before: "migrate?%/", want: verdict.Unknown, done: "migrate", open: "migrate"},
		"which rolls nothing back": {before: "dump!/", after: "migrate%/<", want: verdict.Unknown, done: "dump migrate", open: "dump migrate"},
		"the guard has acted":      {before: "migrate=/", want: verdict.BeforeFailed, done: "migrate", undone: "migrate"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, began := newSite(t), time.Now()
				m := s.Add("n")
				m.Checks, m.StepTime = map[string]bool{"migrate": false, "finishes": tt.holds}, tt.runs
				if tt.fault != nil {
					m.Fault = new(*tt.fault)
				}
				r := s.runSteps(t.Context(), toplevel, "n", tt.before, tt.after, func(f *Fleet) { f.Deploy = nodemap.Deploy{} }).results[0]
				if r.Verdict != tt.want || s.callsLike("undo") != tt.undone || m.OpenStepNames() != tt.open || (tt.done != "" && s.callsLike("do") != tt.done) {
					t.Fatalf("got %s with the unfinished steps %q after %s\n%s", r.Verdict, m.OpenStepNames(), s.NotableCalls(), r.Reason.Whole())
				}
				if r.Verdict.Good() && (!m.Checks["migrate"] || time.Since(began) < tt.runs) {
					t.Errorf("the deploy has not waited for the step: %s", s.NotableCalls())
				}
			})
		})
	}
}

// Wherever the connection is lost, and whatever that makes of the deploy, the steps on the host stay unless the system is rolled back.
func TestALostConnectionAloneUndoesNothing(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	toplevel := hosttest.WriteSystem(t, "new")
	for _, kind := range []hosttest.FaultKind{hosttest.FaultLost, hosttest.FaultOutage} {
		for _, late := range []bool{false, true} {
			for skips, struck := 0, true; struck; skips++ {
				synctest.Test(t, func(t *testing.T) {
					s, fault := newSite(t), hosttest.Fault{Kind: kind, At: hosttest.AnyMoment, Late: late, Skips: skips}
					m := s.Add("n")
					m.Checks, m.Fault = map[string]bool{"migrate": false, "space": true, "health": true}, new(fault)
					r := s.runSteps(t.Context(), toplevel, "n", "dump!/ migrate?!/ space? notify!>", "warm!/< health?<", func(f *Fleet) { f.Deploy = nodemap.Deploy{} }).results[0]
					struck = m.Faulted
					isRolledBack := r.Verdict == verdict.RolledBack && kind == hosttest.FaultOutage
					if undone := strings.Fields(s.callsLike("undo")); len(undone) > 0 && !isRolledBack {
						t.Errorf("%v: %s, and undone: %s\n%s\n%s", fault, r.Verdict, undone, s.NotableCalls(), r.Reason.Whole())
					}
					if kind == hosttest.FaultLost && slices.Contains([]verdict.Verdict{verdict.BeforeFailed, verdict.AfterFailed}, r.Verdict) {
						t.Errorf("%v: a step has failed\n%s", fault, r.Reason.Whole())
					}
				})
			}
		}
	}
}
