package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func loaderSays(lines ...message.Quote) move {
	return func(w *world) {
		w.now.BootEntry = oldSystem
		s := &w.activation.Run.Switch
		s.ExitStatus = "1"
		s.Messages.LoaderFailed = true
		s.LastLines = lines
	}
}

func TestAdviceForABootLoader(t *testing.T) {
	const missing = "Exception: could not find any previously installed systemd-boot"
	const called = "subprocess.CalledProcessError: Command '['bootctl', 'update']' returned non-zero exit status 1."
	const install = "--install-bootloader"
	overridden := func(variable, entry string) move {
		return func(w *world) {
			w.now.BootVariable = variable
			w.now.BootEntry = entry
		}
	}
	situations{
		"/boot is not mounted":        {finalize(loaderSays("efiSysMountPoint = '/boot' is not a mounted partition.")), because(cause.NoBootPartition), omits(install)},
		"it was never installed":      {finalize(loaderSays(missing)), says("--on web " + install)},
		"it can't be installed there": {finalize(loaderSays(`File system "/boot" is not a FAT EFI System Partition (ESP) file system.`, missing)), omits(install)},
		"its update lacks room":       {finalize(loaderSays("No space left on device", "RuntimeError: bootctl update failed")), omits(install)},
		"its update can't write":      {finalize(loaderSays(`bootctl update failed: io.systemd.System {"errno": 30}`)), omits(install)},
		"its update finds nothing":    {finalize(loaderSays(`bootctl update failed: io.systemd.System {"errno": 2}`)), says(install)},
		"another loader owns the file": {finalize(loaderSays("it's owned by another boot loader", "updating systemd-boot", called)),
			says("failed: it's owned by another"), omits(install)},
		"bootctl says nothing":    {finalize(loaderSays(called)), says("failed: " + called)},
		"the partition is a RAID": {finalize(loaderSays(`"/dev/md1" is not located on a partitioned block device.`, called)), because(cause.NoBootPartition)},
		"the firmware is full":    {finalize(loaderSays("Failed to create EFI Boot variable entry: No space left on device", called)), means("canTouchEfiVariables")},
		"GRUB has the wrong disk": {finalize(loaderSays("grub-install: error: no disk", "installation of GRUB on /dev/sda failed")),
			says("failed: grub-install: error: no disk"), means("boot.loader.grub.device")},
		"another failure": {finalize(loaderSays("grub-install: error: no disk")), because(0)},
		"an EFI variable": {finalize(overridden("LoaderEntryDefault", oldSystem)), is(verdict.Unfinalized),
			says("LoaderEntryDefault"), says("-- bootctl set-default ''"), means("bootctl set-default ''")},
		"GRUB's saved entry":          {finalize(overridden("saved_entry", oldSystem)), says("unset saved_entry"), says("nix-shell -p grub2")},
		"it leads to the new system":  {finalize(overridden("LoaderEntryDefault", newSystem)), is(verdict.Switched)},
		"the host invents a variable": {finalize(overridden("$(reboot)", oldSystem)), is(verdict.Unfinalized), omits("$(reboot)")},
	}.run(t, probe, activate())
}

func switchSays(status string, words message.Quote) move {
	return all(exits(status), func(w *world) { w.activation.Run.Switch.Messages.LastError = words })
}

func TestAdviceWhereNoSwitchRuns(t *testing.T) {
	noBus := all(runs(oldSystem), switchSays("1", "Error: Failed to open dbus connection"))
	timesOut := func(w *world) { w.activation.Run.Switch.ServiceResult = "timeout" }
	situations{
		"a deploy without D-Bus":     {probe, activate(noBus), because(cause.NoSystemBus), says("--on web --reboot")},
		"a deploy without logind":    {probe, activate(switchSays("11", "Unable to list users with logind: gone")), because(cause.NoSystemBus), history, says("--to 5 --reboot")},
		"only a user's bus fails":    {probe, activate(switchSays("2", "Error: Failed to open dbus connection")), because(0), omits("--reboot")},
		"this machine never reboots": {func(w *world) { w.now.IsDeployer = true }, probe, activate(noBus), omits("--reboot")},
		"a rollback without D-Bus":   {asRollback, probe, activate(noBus), says("--to 4 --reboot")},
		"a rollback's switch dies":   {asRollback, probe, activate(runs(oldSystem), exits("1")), because(cause.TargetSwitchFailed), says("--to 4 --reboot")},
		"a rollback's switch hangs":  {asRollback, probe, activate(timesOut), says("--to 4 --reboot")},
		"a deploy's switch hangs":    {probe, activate(timesOut), omits("--reboot")},
	}.run(t)
}

func TestAdviceWhenTheTargetOfARollbackFails(t *testing.T) {
	situations{
		"its boot loader fails":        {activate(), finalize(loaderSays("grub-install: error: no disk")), history, means("boot.loader"), says("--to 4"), says("--to 3")},
		"the host lacks its loader":    {activate(), finalize(loaderSays("systemd-boot not installed in ESP.")), says("--to 4 --install-bootloader")},
		"it locks us out":              {activate(loginFails(denied), timerEnds("ended", oldSystem)), because(cause.TargetLockedOut), says("generations"), omits("--to 4")},
		"it expects another partition": {activate(), finalize(loaderSays("'/efi' is not a mounted partition.")), history, says("--to 3")},
	}.run(t, asRollback, probe)
}

func TestAUnitThatTheDeployBrokeIsNotForIgnoring(t *testing.T) {
	asks := afterwards("units to compare", func(r *record.Record) int {
		_, units := r.Outcome().MayBeEdited()
		return len(units)
	})
	comparesWith := afterwards("the system to compare with", func(r *record.Record) string {
		old, _ := r.Outcome().MayBeEdited()
		return old
	})
	const accept = "--accept-degraded"
	fails := all(probe, activate(appFails))
	situations{
		"the deploy has changed it": {fails, asks(1), comparesWith(oldSystem), then(record.Edited{app}), history, means("changed " + app), omits(accept), says("rollback")},
		"the host has rolled back":  {autoRollback, fails, rollBack(appWorks), asks(1), then(record.Edited{app}), means("changed " + app), omits(accept)},
		"it has not changed":        {fails, over, then(record.Edited{}), means("ignoreUnits"), says(accept)},
		"the host names another":    {fails, over, then(record.Edited{"other.service"}), says(accept)},
		"a rollback":                {asRollback, fails, asks(0), says(accept)},
		"a good deploy":             {deploy, asks(0), comparesWith("")},
	}.run(t)
}

func TestTheNewSystemIsNotBlamedWhileTheOldOneRuns(t *testing.T) {
	found := record.Inspection{Dangers: []danger.Danger{{Name: "ssh-settings", Kind: danger.LockOut, Text: "AllowUsers leaves you out"}}}
	stillFails := func(w *world) { w.activation.Again = denied }
	situations{
		"the old one runs": {activate(loginFails(denied), timerEnds("ended", oldSystem), stillFails), is(verdict.NoLogin), omits("AllowUsers")},
		"the new one runs": {activate(loginFails(denied)), is(verdict.NoLogin), says("AllowUsers")},
	}.run(t, onlyWarns, probe, then(found))
}
