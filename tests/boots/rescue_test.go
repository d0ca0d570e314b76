package boots

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// rescueCases are switches that cut the guest off, so that its rollback timer must bring it back.
var rescueCases = []trialCase{
	{"emergency mode in a switch", func(t *trial) {
		t.cutOff("bad-mount", verdict.RolledBack, "it left emergency mode")
		t.expectSystem(t.old)
	}},
	{"reboot as the last resort", func(t *trial) {
		t.cutOff("lasting-mount", verdict.Rebooted, "it rebooted as a last resort")
		t.expectSystem(t.old, t.old)
	}},
}

func (t *trial) cutOff(system string, want verdict.Verdict, remedy string) {
	t.Helper()
	o := t.apply(system, want, "--confirm-timeout", "20s", "--settle-time", "0.5s")
	if !strings.Contains(o.Reason.Whole(), "data.mount") || !strings.Contains(o.Reason.Whole(), remedy) {
		t.Errorf("expected data.mount and %q in the reason, got %s", remedy, o.Reason.Whole())
	}
}
