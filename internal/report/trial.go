package report

import (
	"fmt"
)

// PlannedTrial says what would happen if a host's new system failed to boot.
type PlannedTrial struct {
	Protection TrialProtection `json:"protection"`
	// Reason is why the protection is partial or impossible.
	Reason string `json:"reason,omitempty"`
	// Fallback is the toplevel that the host boots after a failed trial, and Generation its number, if it has one.
	Fallback   string `json:"fallback,omitempty"`
	Generation int    `json:"generation,omitempty"`
	// TimerSeconds is how long the new system waits for a login before it reboots.
	TimerSeconds float64 `json:"timerSeconds,omitempty"`
}

// TrialProtection says how far a trial boot protects a host.
type TrialProtection string

const (
	// TrialFull means that the host returns to its old system by itself.
	TrialFull TrialProtection = "full"
	// TrialPartial means that it boots the new system once, but somebody has to reset it if that fails.
	TrialPartial TrialProtection = "partial"
	// TrialImpossible means that the host reboots without a trial, because it doesn't support one.
	TrialImpossible TrialProtection = "impossible"
	// TrialOff means that nobody has asked for a trial boot.
	TrialOff TrialProtection = "off"
)

// FallbackName names the system that a host boots if its trial boot fails. generation is 0 if that system has none.
func FallbackName(generation int) string {
	if generation == 0 {
		return "the system that it booted last"
	}
	return fmt.Sprintf("generation %d", generation)
}
