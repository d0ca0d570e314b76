package job

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestMoves(t *testing.T) {
	const next = "/nix/store/00000000000000000000000000000000-next"
	for _, tt := range []struct {
		name, runs, profile string
		goal                Goal
		want                []upgrades.Move
	}{
		{"a switch", "/old", "/old", GoalSwitch, []upgrades.Move{{From: "/old", To: next}}},
		{"only the boot entry", "/old", "/old", GoalBoot, []upgrades.Move{{From: "/old", To: next}}},
		{"the new system is on test", next, "/old", GoalSwitch, []upgrades.Move{{From: "/old", To: next, OnlyBoots: true}}},
		{"another system is on test", "/tested", "/old", GoalSwitch, []upgrades.Move{{From: "/tested", To: next}, {From: "/old", To: next, OnlyBoots: true}}},
		{"one more test", "/tested", "/old", GoalTest, []upgrades.Move{{From: "/tested", To: next}}},
		{"a push", "/old", "/old", GoalPush, nil},
		{"nothing runs", "", "/old", GoalSwitch, nil},
		{"no default", "/old", "", GoalSwitch, []upgrades.Move{{From: "/old", To: next}}},
		{"the new system is the default", "/old", next, GoalSwitch, []upgrades.Move{{From: "/old", To: next}}},
	} {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}, SystemDue: true}
		p.Goal, p.RebootMode, p.Node.Toplevel, p.Variant.System = tt.goal, nodemap.RebootNever, storepath.MustParse(next), next
		p.Host.Running, p.Host.Profile = tt.runs, tt.profile
		if diff := cmp.Diff(tt.want, p.Moves()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
