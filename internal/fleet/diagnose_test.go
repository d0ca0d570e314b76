package fleet

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestInterruptedDuringAReboot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt, m.Gone = hosttest.ActivateScripts+"reboot.sh", true
		ctx, interrupt := context.WithCancel(t.Context())
		defer time.AfterFunc(20*time.Second, interrupt).Stop()
		got := s.run(t, ctx, toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) }).results[0]
		if got.Verdict != verdict.Unknown || !strings.HasPrefix(got.Reason.Whole(), "interrupted during the reboot") || !strings.HasPrefix(got.Next, "Wait until") {
			t.Errorf("%s (%s), next: %s", got.Verdict, got.Reason.Whole(), got.Next)
		}
	})
}
