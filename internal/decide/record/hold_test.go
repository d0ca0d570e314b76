package record_test

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestTwoDeploysOfOneHost(t *testing.T) {
	inVain := all(probe, in(job.Wait, record.Waited{InVain: true}))
	switching := func(w *world) {
		w.now.Runs, w.now.SwitchJobs = []host.Run{{Name: host.Activating, State: "running"}}, []string{"start of " + app}
	}
	unlocked := func(w *world) { w.now.Hold = nil }
	situations{
		"the host is free":               {unlocked, probe, then(record.Held{}), noNotes},
		"it only seems to be up to date": {upToDate, probe, next(job.Wait), in(job.Wait), next(job.Wait)},
		"a plan doesn't wait":            {upToDate, probe, then(record.Admitted{Visit: true}), next(job.Done)},
		"the other deploy ends":          {probe, unlocked, probe, then(record.Waited{Time: time.Second}), next(job.Copy), says("waited 1s")},
		"we have the lock by now":        {probe, then(record.Held{}), next(job.Copy)},
		"--force-unlock":                 {asRollback, func(w *world) { w.options.Rollback.TakeOver = true }, probe, then(record.Held{}), says("took over"), omits("has exited")},
		"the colleague's switch is slow": {switching, inVain, because(cause.OtherDeploy), says("waiting for: start of")},
		"a rollback may stop it":         {asRollback, switching, inVain, because(cause.OwnSwitchRuns)},
		"its deploy was killed":          {orphaned, switching, inVain, because(cause.OwnSwitchRuns), omits("raise --lock-attempts")},
		"its lock has expired":           {unlocked, switching, inVain, because(cause.OwnSwitchRuns), omits("raise --lock-attempts")},
		"a copy fails beside it":         {unlocked, switching, probe, then(record.Copied{Failure: cutOff}), because(0), omits("waiting for")},
		"we lose the lock, and contact":  {unlocked, probe, activate(appFails), then(record.Ousted{Failure: cutOff}), is(verdict.Superseded), lastRuns(newSystem)},
		"we lose it to a rollback":       {unlocked, probe, activate(appFails), runs(oldSystem), func(w *world) { w.add(record.Ousted{Host: w.now}) }, lastRuns(oldSystem)},
	}.run(t, lockedByAnn)
}
