package verdict

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// trialUnits begins the names of the units that reboot a host out of a trial boot. We stop them on purpose.
const trialUnits = "deploy-ssh-trial"

// FailedBoot is what a host that is back on its old system knows about its trial boot.
type FailedBoot struct {
	// Journal says that the host has the journal of that boot.
	Journal bool
	// Emergency says that the boot ended in emergency mode, and TimedOut that the host waited for our login until its timer elapsed.
	Emergency, TimedOut bool
	// Panic is the kernel's message, if the firmware has kept it. Errors are the first ones in the journal.
	Panic  string
	Errors []string
	// IgnoredBy is the kind of boot loader, if the host's files show that the one-time entry has not been used.
	IgnoredBy string
	// OwnSwitch says that the host switched to a system by itself during that boot, and has undone that.
	OwnSwitch bool
	// FallbackFailure is what the host found wrong with its first fallback; empty if it never got to look.
	FallbackFailure string
}

// NeverStarted reports whether the new system has not been booted at all. A firmware that can't rename files leaves the same
// trace as one that ignores the entry, so any sign of the boot counts for more.
func (b FailedBoot) NeverStarted() bool { return b.IgnoredBy != "" && !b.Journal && b.Panic == "" }

// Reason says why a trial boot failed. answered is what the deployer saw of the host meanwhile; it may be empty.
func (b FailedBoot) Reason(answered string) string {
	var why string
	switch {
	case b.NeverStarted() && b.IgnoredBy == host.GRUB:
		return "the trial boot never started: the boot loader ignored the one-time entry, and next_entry was still set in grubenv"
	case b.NeverStarted():
		return "the trial boot never started: the firmware or the boot loader ignored the one-time entry in the EFI variables"
	case b.Panic != "":
		why = "the kernel panicked\n" + QuoteMark + b.Panic
	case b.Emergency:
		why = "the new system went into emergency mode"
	case answered != "":
		why = answered
	case b.TimedOut:
		why = "the new system started, but deploy-ssh could not reach it in time"
	case b.Journal:
		why = "the new system started, but rebooted before deploy-ssh had checked it"
	default:
		why = "the host has no journal of that boot; its kernel or initrd may have failed"
	}
	lines := []string{"the trial boot failed: " + why}
	for _, line := range b.Errors {
		lines = append(lines, QuoteMark+line)
	}
	return strings.Join(lines, "\n")
}
