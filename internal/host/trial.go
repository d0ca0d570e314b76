package host

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Trial is what a host says about booting a system once, while its default entry stays another one. Except for Replaced and Left, it is read
// only by a deploy that may do so.
type Trial struct {
	// Obstacle is empty if the host was not asked.
	Obstacle TrialObstacle
	// Passphrase says that an encrypted disk may ask for one when the host boots.
	Passphrase bool
	// Booted is the system that the host has booted or, for a specialisation with the same kernel, its base. BootedAt is when it did.
	Booted   string
	BootedAt time.Time
	// ProfileCantWatch says that the system in the profile takes no units from its kernel command line.
	ProfileCantWatch bool
	// WasFallback says that this boot was a trial boot, and that the system in the profile was its fallback.
	WasFallback bool
	// BootedLoader has started this boot. WantedLoader is that of the wanted system, if the host has that.
	BootedLoader, WantedLoader BootLoader
	// NoEFIVariables says that the host uses systemd-boot with canTouchEfiVariables = false.
	NoEFIVariables bool
	// Replaced is the system that was in the profile before the run that has just set it. Only such a run says it.
	Replaced string
	// Left says that an earlier deploy has not cleaned up after its trial boot. Its timer may still run.
	Left bool
}

// TrialObstacle is a word that trial_obstacle prints on the host.
type TrialObstacle string

// NoObstacle says that the host can boot the system on trial.
const NoObstacle TrialObstacle = "none"

// LoaderReplaced says that the wanted system has another kind of boot loader, or keeps it in another place.
const LoaderReplaced TrialObstacle = "replaced"

var trialObstacles = map[TrialObstacle]string{ // #nosec G101 -- messages
	"":             "the host did not say whether it supports one",
	NoObstacle:     "",
	"loader":       "its boot loader is neither systemd-boot nor NixOS's GRUB",
	LoaderReplaced: "the new system replaces or moves its boot loader",
	"mirrors":      "its boot loader is mirrored on several partitions",
	"signed":       "it only boots signed images",
	"grubenv":      "GRUB can't clear a one-time entry on the file system or device that holds /boot",
	"variables":    "it was not started by systemd-boot, or its EFI variables are read-only",
	"kernel":       "the system has no kernel or no initrd of its own",
	"xen":          "the system boots under Xen",
	"systemd":      "its systemd is older than version 256",
	"credentials":  "its kernel parameters turn off systemd's credentials",
	"parameters":   "its kernel command line is too long",
}

// String says why the host can't boot on trial; empty if it can.
func (o TrialObstacle) String() string {
	if text, known := trialObstacles[o]; known {
		return text
	}
	return trialObstacles[""]
}

// parseTrial reads a line of trial_facts: the name of a fact, and perhaps its value.
func parseTrial(h *Host, line string) error {
	t := &h.Trial
	name, value, _ := strings.Cut(line, " ")
	switch name {
	case "obstacle":
		t.Obstacle = TrialObstacle(value)
	case "passphrase":
		t.Passphrase = true
	case "profile-cant-watch":
		t.ProfileCantWatch = true
	case "was-fallback":
		t.WasFallback = true
	case "no-efi-variables":
		t.NoEFIVariables = true
	case "booted-loader":
		t.BootedLoader = ParseBootLoader(value)
	case "wanted-loader":
		t.WantedLoader = ParseBootLoader(value)
	case "booted":
		var seconds int64
		if _, err := fmt.Sscan(value, &seconds, &t.Booted); err != nil || !plain.MatchString(t.Booted) {
			return errors.New("is not a system and the time of its boot")
		}
		if seconds > 0 {
			t.BootedAt = time.Unix(seconds, 0)
		}
	case "replaced":
		if plain.MatchString(value) {
			t.Replaced = value
		}
	default:
		return errors.New("is no fact about trial boots")
	}
	return nil
}
