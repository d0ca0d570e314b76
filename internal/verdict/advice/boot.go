package advice

import (
	"maps"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a boot entry that could not be made.

func init() {
	meanings[cause.BootedAnother] = "deploy-ssh rebooted the host, but it came back with another system."
	maps.Copy(byCause, map[cause.Kind]row{
		cause.BootedAnother: {"",
			"Find out why the new system didn't boot: the firmware may start another boot loader or disk, or the loader may have fallen back after a failed boot.",
			[]command{status, again}},
		cause.NoBootPartition: {"",
			"Mount the host's boot partition, or correct boot.loader in the system. Then run again.",
			[]command{onHost("look", "lsblk", "--fs"), again}},
		cause.LoaderNotInstalled: {"",
			"If the host's boot loader is new or damaged, run again with --install-bootloader.",
			[]command{log, withFlag("install", "install-bootloader", "")}},
		cause.NoEFIVariable: {"",
			"The firmware refused the boot loader's entry. Delete unused entries with efibootmgr, or set boot.loader.efi.canTouchEfiVariables = false. Then run again.",
			[]command{log, again}},
		cause.NoGRUBDevice: {"",
			"Check that boot.loader.grub.device names the host's boot disk, which needs a BIOS boot partition if it uses GPT. Then run again.",
			[]command{log, onHost("look", "lsblk", "--output", "NAME,SIZE,PTTYPE,PARTTYPENAME"), again}},
		cause.BootVariable: {"",
			"Clear that variable on the host with SUBJECT, then run again.",
			[]command{clearBootVariable, again}},
	})
}

func clearBootVariable(c Case) report.Command {
	args := strings.Fields(c.Cause.Subject)
	for i, arg := range args {
		args[i] = strings.Trim(arg, "'")
	}
	return onHost("clear", args...)(c)
}

// suggestKernel adds a kernel that waits for a reboot as one possible cause of failed units.
func (a *Advice) suggestKernel(c Case) {
	const pending = "The host has not booted this system's kernel and modules yet. If a failed unit needs them, as a graphics driver does, "
	if c.OnDeployer {
		a.Next = sentences(a.Next, pending+"deploy with --goal boot, and reboot.")
		return
	}
	a.Next = sentences(a.Next, pending+"deploy with --reboot.")
	a.add(c, rebootInstead)
}
