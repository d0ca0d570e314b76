package record

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Removing the known key is good advice only if the host keeps its new one.
func TestAdviceAboutAChangedHostKey(t *testing.T) {
	const advice = "remove the old key"
	old := on("/old", "/old")
	for confirm, want := range map[time.Duration]verdict.Verdict{0: verdict.NoLogin, time.Minute: verdict.RolledBack} {
		e := activation(old, on(wanted, "/old"))
		e.Confirm, e.Old, e.Login.Failure = confirm, "/old", &cause.Failure{Class: cause.KeyRefused, Text: message.Of("a different host key\n" + advice)}
		if confirm > 0 {
			e.Return = new(activation(old, old).Run)
		}
		got := after(nodemap.Node{}, probed(old), e).End()
		if got.Verdict != want || !strings.Contains(got.Reason.Whole(), "host key") || strings.Contains(got.Reason.Whole(), advice) != (confirm == 0) {
			t.Errorf("with --confirm-timeout %v: %s: %s", confirm, got.Verdict, got.Reason.Whole())
		}
	}
}

// A reboot undoes --goal test, so a host that went silent at the end may no longer run the system.
func TestLostAtTheEnd(t *testing.T) {
	old := on("/old", "/old")
	for goal, want := range map[job.Goal]verdict.Verdict{job.GoalTest: verdict.Unknown, job.GoalSwitch: verdict.Switched} {
		r := after(nodemap.Node{})
		r.Restart(job.New(job.Options{Goal: goal}, r.Plan().Node, false))
		for _, e := range []Event{probed(old), activation(old, on(wanted, wanted)), Over{}, LookedLast{Failure: &cause.Failure{Text: message.Of("gone")}}} {
			r.Add(e)
		}
		if got := r.End().Verdict; got != want {
			t.Errorf("--goal %s: %s, want %s", goal, got, want)
		}
	}
}
