package verdict

import (
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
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
	Panic  message.Quote
	Errors []message.Quote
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
func (b FailedBoot) Reason(answered message.Text) message.Text {
	var why message.Text
	switch {
	case b.NeverStarted() && b.IgnoredBy == host.GRUB:
		return message.Of("the trial boot never started: the boot loader ignored the one-time entry, and next_entry was still set in grubenv")
	case b.NeverStarted():
		return message.Of("the trial boot never started: the firmware or the boot loader ignored the one-time entry in the EFI variables")
	case b.Panic != "":
		why = message.Of("the kernel panicked", message.Lines(b.Panic))
	case b.Emergency:
		why = message.Of("the new system went into emergency mode")
	case answered != nil:
		why = answered
	case b.TimedOut:
		why = message.Of("the new system started, but deploy-ssh could not reach it in time")
	case b.Journal:
		why = message.Of("the new system started, but rebooted before deploy-ssh had checked it")
	default:
		why = message.Of("the new system wrote nothing to the journal, so its kernel or initrd may have failed")
	}
	return message.Of("the trial boot failed: ", why, message.Lines(b.Errors...))
}
