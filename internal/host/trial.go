package host

import (
	"errors"
	"strconv"
	"strings"
)

// Trial is what a host says about booting a system once, while its default entry stays another one. Except for Left, it is read
// only by a deploy that may do so.
type Trial struct {
	// Obstacle is empty if the host was not asked.
	Obstacle TrialObstacle
	// Passphrase says that an encrypted disk may ask for one when the host boots.
	Passphrase bool
	// Booted is the system that the host has booted or, for a specialisation, its base. BootedGeneration is 0 if no generation with a boot entry has it.
	Booted           string
	BootedGeneration int
	// SameKernel says that the system in the profile has the kernel, initrd and parameters that the host has booted.
	SameKernel bool
	// WasFallback says that this boot was a trial boot, and that the system in the profile was its fallback.
	WasFallback bool
	// Left says that an earlier deploy has not cleaned up after its trial boot. Its timer may still run.
	Left bool
}

// TrialObstacle is a word that trial_obstacle prints on the host.
type TrialObstacle string

// NoObstacle says that the host can boot the system on trial.
const NoObstacle TrialObstacle = "none"

var trialObstacles = map[TrialObstacle]string{
	"":            "the host did not say whether it supports one",
	NoObstacle:    "",
	"loader":      "its boot loader is neither systemd-boot nor NixOS's GRUB",
	"mirrors":     "its boot loader is mirrored on several partitions",
	"signed":      "it only boots signed images",
	"grubenv":     "GRUB can't clear a one-time entry on the file system or device that holds /boot",
	"variables":   "it was not started by systemd-boot, or its EFI variables are read-only",
	"kernel":      "the system has no kernel or no initrd of its own",
	"xen":         "the system boots under Xen",
	"systemd":     "its systemd is older than version 256",
	"credentials": "its kernel parameters turn off systemd's credentials",
	"parameters":  "its kernel command line is too long",
	"room":        "its boot partition has no room for another kernel and initrd",
}

// String says why the host can't boot on trial; empty if it can.
func (o TrialObstacle) String() string {
	if text, known := trialObstacles[o]; known {
		return text
	}
	return trialObstacles[""]
}

// parseTrialBooted reads "GENERATION TOPLEVEL".
func parseTrialBooted(h *Host, value string) error {
	number, toplevel, _ := strings.Cut(value, " ")
	n, err := strconv.Atoi(number)
	if err != nil || n < 0 || !plain.MatchString(toplevel) {
		return errors.New("is not a generation")
	}
	h.Trial.Booted, h.Trial.BootedGeneration = toplevel, n
	return nil
}
