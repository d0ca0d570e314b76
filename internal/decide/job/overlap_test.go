package job_test

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestAfterAColleaguesRollbackOfAProfile(t *testing.T) {
	target := question("target", func(p *job.Plan) int { return p.Target("tools").Chosen })
	firstSaw := func(id, state string) move {
		return func(w *world) { w.FirstProbe.Profiles[0].Run = &host.ProfileRun{ID: id, State: state} }
	}
	situations{
		"it had ended":                   {firstSaw("theirs", "ended"), target(1)},
		"it was still running":           {firstSaw("theirs", "running"), target(2)},
		"another activation was running": {firstSaw("third", "running"), target(1)},
		"it had the lock":                {func(w *world) { w.FirstProbe.Hold = &host.Hold{Run: "theirs"} }, target(2)},
		"it came after our first probe":  {func(w *world) { w.FirstProbe.Profiles[0].Changes = nil }, target(2)},
	}.run(t, tools, noSystem, toolsRolledBack, rollsBack, func(w *world) {
		w.FirstProbe = &host.Host{State: host.State{Profiles: slices.Clone(w.Host.Profiles)}}
	})
}

// toolsRolledBack records a rollback from the map's package to generation 2.
func toolsRolledBack(w *world) {
	w.Host.Profiles[0].Changes = []host.Change{{
		Step: host.ChangeSetsDefault, Generation: 2, Deploy: "theirs", System: system(12), Purpose: host.ForRollback,
		Before: host.Snapshot{Running: system(13), Profile: system(13), Generation: 3},
	}}
}
