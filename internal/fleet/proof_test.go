package fleet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// A node without a pin doesn't get the machine of a pinned one because it has a head start.
func TestProofBeatsAHeadStart(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name, nodes string
		strategy    rollout.Strategy
	}{
		{"its system is built first", "stray router pinned", rollout.Serial},
		{"the pinned node waits for another", "stray router pinned<router", rollout.Lockstep},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f, nodes := siteOf(t, toplevel, tt.nodes)
				f.Identities, f.Rollout.Strategy = pinnedKeys("stray router", "pinned"), tt.strategy
				s.Nodes["stray"].ID, s.Nodes["stray"].CopyTime = "same", 10*time.Second
				s.Nodes["pinned"].ID, s.Nodes["pinned"].ConnectTime = "same", time.Second
				var got fleetRun
				s.watch(f, nodes, func() {
					run := f.Start(t.Context(), nodes)
					run.Supply("stray")
					synctest.Wait()
					got.results = run.Deploy(t.Context(), nil)
				})
				if want := "stray wrong-host, router switched, pinned switched"; got.verdicts() != want || s.HasCall("stray copy") || s.HasCall("stray test") {
					t.Errorf("%s, want %s; calls %q", got.verdicts(), want, s.Calls)
				}
			})
		})
	}
}

// A system that is built first doesn't reach the store of an earlier node's machine.
func TestNoCopyToAnotherNodesMachine(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, connects := range []time.Duration{time.Second, 2 * proofWait} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "building stray")
			s.Nodes["building"].ID, s.Nodes["building"].ConnectTime, s.Nodes["stray"].ID = "same", connects, "same"
			var got fleetRun
			s.watch(f, nodes, func() {
				run := f.Start(t.Context(), nodes)
				run.Supply("stray")
				time.Sleep(time.Hour)
				got.results = run.Deploy(t.Context(), nil)
			})
			if want := "building switched, stray wrong-host"; got.verdicts() != want || s.HasCall("stray copy") {
				t.Errorf("%s, want %s; calls %q", got.verdicts(), want, s.Calls)
			}
		})
	}
}
