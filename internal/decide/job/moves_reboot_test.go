package job

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestOnlyOurRebootErases(t *testing.T) {
	const next = "/nix/store/00000000000000000000000000000000-next"
	for name, tt := range map[string]struct {
		reboot       boot.Cause
		here, erases bool
	}{
		"a reboot after an earlier switch": {boot.NewParts, false, true},
		"no reboot":                        {boot.NoReboot, false, false},
		"the deployer never reboots":       {boot.NewParts, true, false},
	} {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}, SystemDue: true, Reboot: boot.Reboot{Cause: tt.reboot}}
		p.Goal, p.Here, p.Node.Toplevel, p.Variant.System = GoalSwitch, tt.here, storepath.MustParse(next), next
		p.Host.Running, p.Host.Profile, p.Host.Booted = next, next, "/booted"
		if got := p.Moves(); slices.Contains(got, upgrades.Move{From: "/booted", To: next, Erases: true}) != tt.erases {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
