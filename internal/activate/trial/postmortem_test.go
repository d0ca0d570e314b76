package trial

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestPostmortemQuotesOnlyTheTrialBoot(t *testing.T) {
	const found = "journal yes\nemergency yes\nerror no such disk\n"
	for name, c := range map[string]struct{ trialBoot, want string }{
		"the last boot":        {"-1", found},
		"the one before":       {"-2", found},
		"it has left no trace": {"none", ""},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			inTrial := "-b " + c.trialBoot + " *"
			h.Answer("journalctl",
				inTrial+" -p err *", "echo no such disk; echo no such disk",
				inTrial+" _TRANSPORT=kernel", "echo Command line: deploy-ssh.trial=d1",
				inTrial+" UNIT=emergency.service", "echo Reached target",
				"* _TRANSPORT=kernel", "echo Command line: deploy-ssh.trial=d0",
				"*", ":")
			if got := h.Output(postmortemScript("d1")); got != c.want {
				t.Errorf("expected %q, got %q", c.want, got)
			}
		})
	}
}
