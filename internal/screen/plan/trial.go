package plan

import (
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// trialAlert ends the sentence that the host would reboot.
func trialAlert(t *report.PlannedTrial) string {
	if t == nil {
		return ""
	}
	switch t.Protection {
	case report.TrialFull:
		return ", with a trial boot"
	case report.TrialOff:
		return "; add --trial-boot to roll back if that boot fails"
	}
	return ", and won't recover from a failed boot by itself: " + t.Reason
}

// trialText is the line in the node's details.
func trialText(t *report.PlannedTrial) string {
	fallback := report.FallbackName(t.Generation)
	switch t.Protection {
	case report.TrialFull:
		return fmt.Sprintf("returns to %s if the boot fails, or without a login in %v", fallback, time.Duration(t.TimerSeconds)*time.Second)
	case report.TrialPartial:
		return "a power cycle returns to " + fallback
	case report.TrialOff:
		return "off"
	}
	return "not possible"
}
