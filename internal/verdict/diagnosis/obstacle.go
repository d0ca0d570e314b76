package diagnosis

import (
	"regexp"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// The texts are those of bootctl, and of systemd-boot-builder.py and switch-to-configuration in nixpkgs.
var (
	noBootPartition = regexp.MustCompile(`is not a mounted partition|is not a FAT EFI System Partition|Couldn't find EFI system partition`)
	// noLoader matches the failures of updating systemd-boot, which --install-bootloader replaces with an installation.
	noLoader = regexp.MustCompile(`previously installed systemd-boot|systemd-boot not installed|bootctl update failed|bootctl'.*'(status|update)'\]' returned`)
	// noSystemBus leaves out the bus of a user, whose failure has another exit code.
	noSystemBus = regexp.MustCompile(`exit code 1: Error: Failed to open dbus connection|Unable to list users with logind`)
)

// Obstacle names what a failed switch or boot loader has said about the host, if the same command would fail on that again.
func Obstacle(d verdict.Decision) cause.Kind {
	loaderFailed := d.Verdict == verdict.Unfinalized && !noRoom.MatchString(d.Reason)
	switchFailed := d.Verdict == verdict.ActivationFailed || d.Verdict == verdict.Partial
	switch {
	case loaderFailed && noBootPartition.MatchString(d.Reason):
		return cause.NoBootPartition
	case loaderFailed && noLoader.MatchString(d.Reason):
		return cause.LoaderNotInstalled
	case switchFailed && noSystemBus.MatchString(d.Reason):
		return cause.NoSystemBus
	}
	return 0
}
