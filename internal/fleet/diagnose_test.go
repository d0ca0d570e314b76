package fleet

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestInterruptedDuringAReboot(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.add("a")
		m.loses, m.gone = "systemctl reboot", true
		ctx, interrupt := context.WithCancel(t.Context())
		defer time.AfterFunc(20*time.Second, interrupt).Stop()
		got := s.run(t, ctx, toplevel, "a", func(f *Fleet) { f.rebootWith(GoalSwitch, true) }).results[0]
		if got.Verdict != verdict.Unknown || !strings.HasPrefix(got.Reason, "interrupted during the reboot") || !strings.HasPrefix(got.Next, "Wait until") {
			t.Errorf("%s (%s), next: %s", got.Verdict, got.Reason, got.Next)
		}
	})
}

func TestKilledForMemory(t *testing.T) {
	for _, tt := range []struct {
		reason string
		onHost bool
		want   cause.Kind
	}{
		{"error: builder for 'a.drv' failed due to signal 9 (Killed)", false, cause.DeployerMemory},
		{"error: nix-store was killed by signal 9", true, cause.HostMemory},
		{"error: builder for 'a.drv' failed with exit code 1;\n       > ok: handles signal 9", false, 0},
	} {
		d := &deployment{}
		d.fleet, d.answered = &Fleet{}, tt.onHost
		if got := d.causeOf(verdict.Decision{Verdict: verdict.BuildFailed, Reason: tt.reason}); got.Kind != tt.want {
			t.Errorf("%q: cause %d, want %d", tt.reason, got.Kind, tt.want)
		}
	}
}
