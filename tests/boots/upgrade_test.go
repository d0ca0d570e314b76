package boots

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// keptUpgrade boots a new version of a service with data on trial, beside a unit that fails.
func (t *trial) keptUpgrade() {
	const keep = "--auto-rollback=unless-upgraded"
	t.apply("old-shop", verdict.Switched, "--settle-time", "0.5s")

	o := t.apply("new-shop", verdict.Degraded, append(slices.Clone(trialFlags), keep)...)
	t.expectBoots("new-shop")
	if s := t.state(); s.running != "new-shop" || s.defaultEntry != "old-shop" {
		t.Errorf("expected the upgrade to stay without a boot entry, got %+v", s)
	}
	if !strings.Contains(o.Reason.Whole(), "reboot") || !strings.Contains(o.Reason.Whole(), "would downgrade shop 2.0 → 1.0") {
		t.Errorf("the result doesn't say what a reboot would downgrade: %s", o.Reason.Whole())
	}

	// This deploy needs no trial, so it makes the entry.
	t.apply("new-shop", verdict.Degraded, "--settle-time", "0.5s", keep)
	t.sh("sync")
	t.guest.powerOff()
	t.guest.powerOn(t.power)
	t.expectSystem("new-shop", "new-shop")
	if opened := t.sh("systemctl start shop && cat /var/lib/shop/opened"); strings.Count(opened, "1.0") != 1 {
		t.Errorf("the old version has opened the data again:\n%s", opened)
	}

	t.apply(t.old, verdict.Switched, trialFlags...)
	t.expect(t.old, t.old)
}
