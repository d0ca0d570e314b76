package boots

import "github.com/deploy-ssh/deploy-ssh/internal/verdict"

// This file has the cases of TestTrialBoots that are about configurationLimit. The systems "limited…" set it to 1.

// powerCycle shows what the boot loader really starts.
func (t *trial) powerCycle() {
	t.sh("sync")
	t.guest.powerOff()
	t.guest.powerOn(t.power)
}

// deployAndRollBack leaves the guest on a generation that is not its newest.
func (t *trial) deployAndRollBack() {
	t.Helper()
	t.apply(t.next(), verdict.Switched, "--settle-time", "0.5s")
	if o := t.deploy("rollback", t.next(), "--on", "guest", "--settle-time", "0.5s"); o.code != 0 {
		t.Fatalf("the rollback ended as %s: %s", o.Verdict, o.Reason.Whole())
	}
}

// loweredLimit must fall back to the running system, and not to the newer one that was rolled back.
func (t *trial) loweredLimit() {
	t.deployAndRollBack()
	t.apply("limited-no-disk", verdict.RolledBack, failingFlags...)
	t.expect(t.old, "limited-no-disk", t.old)
}

func (t *trial) rollbackBeyondLimit() {
	t.apply("limited", verdict.Switched, "--settle-time", "0.5s")
	t.deployAndRollBack()
	t.powerCycle()
	t.expect("limited", "limited")
}

// noRoomForFallback leaves room for the trial's copy of the new system, but not for the booted system's larger initrd as well.
func (t *trial) noRoomForFallback() {
	t.switchTo("limited-large")
	t.powerCycle()
	t.expect("limited-large", "limited-large")
	t.switchTo("limited")
	t.sh(`copy=$(cat /run/current-system/kernel /run/current-system/initrd | wc -c)
		fallocate -l $(($(df --output=avail /boot | tail -n 1) - copy / 1024 - 2048))K /boot/filler`)
	defer t.sh("rm /boot/filler")
	t.says(t.apply("limited", verdict.Refused, "--reboot", "--trial-boot=required"), "no room to install the fallback")
	t.powerCycle()
	t.expect("limited", "limited")
}
