package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestARollbackToTheUnitThatHasFailed(t *testing.T) {
	compares := question("units to compare", func(w *world) int { return len(w.r.UnitsToCompare()) })
	appStarts := func(w *world) {
		w.now.FailedUnits = nil
		w.now.Units = []host.Unit{{Name: app, Started: true}}
	}
	brokenByDeploy := func(w *world) {
		w.now.Failure = &host.Failure{Verdict: "degraded", System: oldSystem, Units: []string{app}}
	}
	situations{
		"the target has the same unit": {asRollback, appFails, probe, compares(1), then(record.SameUnits{app}), compares(0), activate(appStarts), finalize(),
			says("has the same " + app + " that has failed"), omits("working again")},
		"it has another one":            {asRollback, appFails, probe, then(record.SameUnits{}), activate(appStarts), finalize(), omits("the same"), says("working again: " + app)},
		"nothing has failed":            {asRollback, probe, compares(0)},
		"the unit is ignored":           {asRollback, ignoringApp, appFails, probe, compares(0)},
		"the last deploy has broken it": {asRollback, appFails, brokenByDeploy, probe, compares(0)},
		"a deploy":                      {appFails, probe, compares(0)},
	}.run(t)
}
