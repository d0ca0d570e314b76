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
	// AgeSeconds is how long ago that generation was made.
	AgeSeconds float64 `json:"ageSeconds,omitempty"`
	// LastResort is the system that the host has booted. It is present if that is not Fallback.
	LastResort *LastResort `json:"lastResort,omitempty"`
	// NewLoader says that the trial is known to go through a boot loader that has not booted this host yet.
	NewLoader bool `json:"newLoader,omitempty"`
	// SetsEFIVariable says that the trial sets an EFI variable although the host has canTouchEfiVariables = false.
	SetsEFIVariable bool `json:"setsEfiVariable,omitempty"`
	// TimerSeconds is how long the new system waits for a login before it reboots.
	TimerSeconds float64 `json:"timerSeconds,omitempty"`
}

// LastResort is what a host boots if the fallback of its trial boot fails too.
type LastResort struct {
	Toplevel   string `json:"toplevel"`
	Generation int    `json:"generation,omitempty"`
	// AgeSeconds is how long ago its generation was made or, without one, how long ago the host booted it.
	AgeSeconds float64 `json:"ageSeconds,omitempty"`
}

// TrialProtection says how far a trial boot protects a host.
type TrialProtection string

const (
	// TrialFull means that the host returns to its old system by itself.
	TrialFull TrialProtection = "full"
	// TrialPartial means that it boots the new system once, but somebody has to reset it if that fails, or that its only
	// fallback is not known to boot.
	TrialPartial TrialProtection = "partial"
	// TrialImpossible means that the host reboots without a trial, because it doesn't support one.
	TrialImpossible TrialProtection = "impossible"
	// TrialOff means that nobody has asked for a trial boot.
	TrialOff TrialProtection = "off"
)

// FallbackName names the system that a host boots if its trial boot fails. generation is 0 if that system has none.
func FallbackName(generation int, hasBooted bool) string {
	switch {
	case generation > 0:
		return fmt.Sprintf("generation %d", generation)
	case hasBooted:
		return "the system that it booted last"
	}
	return "its previous system"
}
