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
	loader := ""
	if t.NewLoader {
		loader = "; that boot uses a new boot loader, and a trial can't undo a broken one"
	}
	switch t.Protection {
	case report.TrialFull:
		return ", with a trial boot" + loader
	case report.TrialOff:
		return "; add --trial-boot to roll back if that boot fails"
	}
	if t.TimerSeconds > 0 {
		return ", with a trial boot, but " + t.Reason + loader
	}
	return ", and won't recover from a failed boot by itself: " + t.Reason + loader
}

// trialText is the line in the node's details.
func trialText(t *report.PlannedTrial) string {
	fallback := report.FallbackName(t.Generation, t.LastResort == nil) + fallbackAge(t.AgeSeconds)
	var text, next string
	switch {
	case t.TimerSeconds > 0:
		text = fmt.Sprintf("returns to %s if the boot fails, or without a login in %v", fallback, time.Duration(t.TimerSeconds)*time.Second)
		next = "the host goes on to "
	case t.Protection == report.TrialPartial:
		text = "a power cycle returns to " + fallback
		next = "another one starts "
	case t.Protection == report.TrialOff:
		return "off"
	default:
		return "not possible"
	}
	if last := t.LastResort; last != nil {
		text += "; that system is not known to boot, so if it fails too, " + next + report.FallbackName(last.Generation, true) + fallbackAge(last.AgeSeconds)
	}
	text += "; the new system's boot loader and its settings are installed first, and stay"
	if t.SetsEFIVariable {
		text += "; sets a one-time EFI variable, although canTouchEfiVariables is false"
	}
	return text
}

// fallbackAge follows the name of a fallback; 0 is an unknown age.
func fallbackAge(seconds float64) string {
	switch age := time.Duration(seconds) * time.Second; {
	case age == 0:
		return ""
	case age < 24*time.Hour:
		return " (less than a day old)"
	case age < 48*time.Hour:
		return " (1 day old)"
	default:
		return fmt.Sprintf(" (%d days old)", age/(24*time.Hour))
	}
}
