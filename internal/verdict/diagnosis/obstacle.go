package diagnosis

import (
	"regexp"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// The texts are those of bootctl, and of the installers and switch-to-configuration in nixpkgs.
var (
	noBootPartition = regexp.MustCompile(`is not a mounted partition|is not a FAT EFI System Partition|Couldn't find EFI system partition|` +
		`not located on a partitioned block device`)
	// noLoader matches only the failures that --install-bootloader cures. It deletes loader.conf first, so a try that fails does harm.
	noLoader      = regexp.MustCompile(`previously installed systemd-boot|systemd-boot not installed|bootctl update failed.*"errno": 2\b`)
	noEFIVariable = regexp.MustCompile(`Failed to (create|update) EFI Boot variable|Could not prepare Boot variable`)
	noGRUBDevice  = regexp.MustCompile(`installation of GRUB on \S+ failed`)
	// noSystemBus leaves out the bus of a user, whose failure has another exit code.
	noSystemBus = regexp.MustCompile(`exit code 1: Error: Failed to open dbus connection|Unable to list users with logind`)
)

// Obstacle names what a failed switch or boot loader has said about the host, if the same command would fail on that again.
func Obstacle(d verdict.Decision) cause.Kind {
	loaderFailed := d.Verdict == verdict.Unfinalized && !noRoom.MatchString(d.Reason.Whole())
	switchFailed := d.Verdict == verdict.ActivationFailed || d.Verdict == verdict.Partial
	switch {
	case d.Verdict == verdict.Unfinalized && noEFIVariable.MatchString(d.Reason.Whole()): // "no space" is about the firmware then
		return cause.NoEFIVariable
	case loaderFailed && noGRUBDevice.MatchString(d.Reason.Whole()):
		return cause.NoGRUBDevice
	case loaderFailed && noBootPartition.MatchString(d.Reason.Whole()):
		return cause.NoBootPartition
	case loaderFailed && noLoader.MatchString(d.Reason.Whole()):
		return cause.LoaderNotInstalled
	case switchFailed && noSystemBus.MatchString(d.Reason.Whole()):
		return cause.NoSystemBus
	}
	return 0
}
