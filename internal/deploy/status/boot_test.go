package status

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// A boot entry alone would start the system without the trial that its node asks for.
func TestNoBootEntryInThePlaceOfATrial(t *testing.T) {
	for _, tt := range []struct {
		trial  nodemap.TrialMode
		reboot nodemap.Reboot
		want   bool
	}{
		{nodemap.TrialNever, nodemap.RebootAlways, true},
		{nodemap.TrialRequired, nodemap.RebootNever, true},
		{nodemap.TrialRequired, nodemap.RebootAlways, false},
	} {
		r := readingsOf(all(bootsOld, tried, runs(ended("test", "0", newSystem))))
		r.Plan.Settings = nodemap.Deploy{TrialBoot: &tt.trial, Reboot: &tt.reboot}
		r.Downgrades.ByReboot = []upgrade.Upgrade{{Downgrade: true}}
		if got := r.WantsBootEntry(); got != tt.want {
			t.Errorf("trial %q and reboot %q: got %t", tt.trial, tt.reboot, got)
		}
	}
}
