package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestARefusedReloadFailsTheDeploy(t *testing.T) {
	refuses := func(unit string) move {
		return func(w *world) {
			w.now.Compared = true
			w.now.RefusedReloads = []host.LoggedLine{{Unit: unit, Line: "[emerg] bind()"}}
		}
	}
	const restart = "systemctl restart nginx.service"
	nginx := refuses("nginx.service")
	situations{
		"alone":            {probe, activate(nginx), is(verdict.Degraded), says("nginx.service logged: [emerg] bind()"), says(restart), means("old settings")},
		"beside a failure": {probe, activate(nginx, appFails), is(verdict.Degraded), says("failed units: app.service"), says(restart)},
		"in a rollback":    {asRollback, probe, activate(nginx), is(verdict.Degraded), says(restart), omits("reboot")},
		"accepted":         {acceptDegraded, probe, activate(nginx), finalize(), is(verdict.Switched), says("accepted: refused its reload")},
		"ignored":          {ignoringApp, probe, activate(refuses(app)), finalize(), is(verdict.Switched), omits("emerg")},
		"a user's own":     {probe, activate(refuses("user@1000.service")), finalize(), is(verdict.Switched), omits("emerg")},
	}.run(t)
}

func TestEffectsAreNamedOnceTheyHappen(t *testing.T) {
	foresees := then(record.Inspection{Effects: record.Effects{NewlyWanted: []string{"a.service"}, Generated: []string{"zram0"}, RemovedUsers: []string{"bob"}}})
	isDown := func(names ...string) move {
		return func(w *world) {
			w.now.Units = nil
			for _, name := range names {
				w.now.Units = append(w.now.Units, host.Unit{Name: name, Load: "loaded", Active: "inactive", WantedBy: []string{"db.service"}})
			}
		}
	}
	const start = "systemctl start a.service"
	situations{
		"switched":             {probe, foresees, activate(isDown("a.service")), finalize(), is(verdict.Switched), says("wants it: a.service"), says(start), says("zram0"), says("bob")},
		"the unit has started": {probe, foresees, activate(), finalize(), omits("a.service")},
		"an old unit is down":  {probe, foresees, activate(isDown("old.service")), finalize(), omits("old.service")},
		"a step starts it":     {probe, foresees, activate(isDown("a.service")), isDown("old.service"), look, finalize(), omits("a.service")},
		"failed, and stays":    {probe, foresees, activate(isDown("a.service"), appFails), says("zram0"), says("wants it: a.service"), omits(start)},
		"rolled back":          {autoRollback, probe, foresees, activate(isDown("a.service"), appFails), rollBack(appWorks), omits("zram0"), omits("bob"), omits("wants it")},
		"rebooted":             {withReboot, probe, foresees, finalize(runs(oldSystem)), reboot(), omits("zram0"), says("bob")},
	}.run(t)
}

func TestWhatARebootEndsAndDrops(t *testing.T) {
	backupRuns := func(w *world) { w.add(record.AboutToReboot{Host: w.now, Jobs: []string{"backup.service"}}) }
	dropsApp := func(w *world) {
		w.now.Units = host.Units{{Name: app, Load: "loaded", Active: "inactive", WantedBy: []string{"multi-user.target"}}}
	}
	asksAbout := afterwards("units to explain", func(r *record.Record) int { return len(r.Outcome().UnstartedAtBoot()) })
	situations{
		"a job":        {backupRuns, reboot(), is(verdict.Switched), says("the reboot ended these running jobs of timers: backup.service"), asksAbout(0)},
		"no job":       {aboutToReboot, reboot(), omits("jobs")},
		"no reboot":    {backupRuns, in(job.Reboot, record.NotRebooted{Refused: denied}), omits("backup")},
		"a unit drops": {reboot(dropsApp), over, asksAbout(1), then(record.CyclesSeen{message.Quoting("a cycle", "a after b")}), says("a cycle: a after b")},
	}.run(t, withReboot, probe, finalize())
}

func TestAHostWithoutCurrentSystem(t *testing.T) {
	situations{
		"a switch":     {probe, is(verdict.Refused), says("has no /run/current-system"), says("--reboot")},
		"a reboot":     {withReboot, probe, finalize(), reboot(), is(verdict.Switched)},
		"a boot entry": {goal(job.GoalBoot), probe, finalize(), is(verdict.Staged)},
	}.run(t, runs(""))
}
