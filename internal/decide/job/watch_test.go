package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestADeployAfterALateFailure(t *testing.T) {
	revives := question("starts units again", func(p *job.Plan) bool { return p.WatchToRevive() != nil })
	replaces := question("replaced failures", func(p *job.Plan) (systems string) {
		for _, part := range p.ReplacedFailures() {
			systems += part.System
		}
		return systems
	})
	line := func(n int, watch host.WatchRecord) host.Change {
		return host.Change{Step: host.ChangeKeeps, Purpose: host.ForWatch, System: system(n), Watch: &watch}
	}
	noted := func(n int, watch host.WatchRecord) move {
		return func(w *world) { w.Host.Changes = append(w.Host.Changes, line(n, watch)) }
	}
	failed := host.WatchRecord{State: host.WatchFailed, NewSystem: true, Units: []string{"app.service"}}
	passed := host.WatchRecord{State: host.WatchPassed, NewSystem: true}
	appFails := func(w *world) { w.Host.FailedUnits = failed.Units }
	situations{
		"the same system again":     {upToDate, noted(5, failed), revives(true), replaces("")},
		"a reboot starts the units": {upToDate, noted(5, failed), reboot(nodemap.RebootAlways), revives(false)},
		"an unfinished watch":       {upToDate, noted(5, host.WatchRecord{State: host.WatchUnfinished}), revives(false), appFails, revives(true)},
		"a passed watch":            {upToDate, noted(5, passed), appFails, revives(false)},
		"a new system":              {noted(4, failed), revives(false), replaces(system(4))},
		"the old one has recovered": {noted(4, failed), noted(4, passed), replaces("")},
		"it was not to blame":       {noted(4, host.WatchRecord{State: host.WatchFailed}), replaces("")},
		"an earlier one has failed": {noted(3, failed), replaces("")},
		"a push":                    {noted(4, failed), goal(job.GoalPush), replaces("")},
		"a rollback":                {noted(4, failed), rollsBack, replaces("")},
		"a profile":                 {tools, func(w *world) { w.Host.Profiles[0].Changes = []host.Change{line(12, failed)} }, replaces(system(12))},
	}.run(t)
}
