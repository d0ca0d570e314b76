package job_test

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestRollbackOfAHostThatTheLastDeployReached(t *testing.T) {
	pending := question("the deploy may still have to be undone", (*job.Plan).MayHaveLastDeploy)
	repaired := recorded("repair", 4, 3, host.ForRollback)
	situations{
		"it has that system":               {goesTo(3), pending(true)},
		"it has been rolled back":          {repaired, is(verdict.Unchanged), because(cause.Spared), says("already left"), pending(false)},
		"it has not answered":              {repaired, func(w *world) { w.At = time.Time{} }, pending(true), rollback, pending(false)},
		"a switch is under way":            {repaired, switching, omits("already left")},
		"that rollback overlaps with ours": {repaired, func(w *world) { w.First = &host.Host{} }, goesTo(3), pending(true)},
		"it is named":                      {repaired, rollback, goesTo(2)},
	}.run(t, recorded("last", 3, 4, ""), func(w *world) {
		parts := map[string]verdict.Reported{nodemap.SystemProfile: {ID: "last", System: system(4)}}
		w.Rollback = &job.Rollback{Reached: map[string]job.PastDeploy{"web": {Parts: parts}}}
	})
}
