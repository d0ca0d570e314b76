package record_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func appIs(state string) move {
	return func(w *world) {
		w.now.Units = host.Units{{Name: app, Load: "loaded", Active: state, WantedBy: []string{"multi-user.target"}}}
	}
}

// appFailedLate is an up-to-date host whose last watch has seen the app fail.
func appFailedLate(w *world) {
	w.do(upToDate, appFails, appIs("failed"))
	w.now.Changes = []host.Change{{Step: host.ChangeKeeps, Purpose: host.ForWatch, System: newSystem, Watch: &host.WatchRecord{State: host.WatchFailed, Units: []string{app}}}}
}

func TestWatchingServicesThatAreDown(t *testing.T) {
	var aftermath *record.Aftermath
	ended := time.Unix(100, 0)
	watch := all(over, func(w *world) {
		aftermath = record.NewAftermath(w.r, ended, func(string) *report.LateFailure { return nil })
	})
	readsAll := question("needs all units", func(w *world) bool { return aftermath.NeedsAllUnits(w.now) })
	at := func(seconds time.Duration, want string) move {
		return question(fmt.Sprint("health after ", seconds*time.Second), func(w *world) string {
			switch health := aftermath.Assess(record.Reading{At: ended.Add(seconds * time.Second), Host: w.now, AllUnits: w.now}, record.WatchRules{}); {
			case health.Failed != nil:
				w.add(*health.Failed)
				return string(aftermath.Judge(advice.Call{}).Verdict)
			case health.Pending:
				return "pending"
			case health.Trouble != nil:
				return "warning"
			}
			return "healthy"
		})(want)
	}
	deployed := all(func(w *world) {
		w.now.Compared = true
		for i, u := range w.now.Units {
			w.now.Units[i].Before = &u
		}
	}, deploy, watch)
	lost := all(restartsInto(newSystem), appIs("inactive"))
	situations{
		"somebody stops it":           {deployed, appIs("inactive"), readsAll(false), at(0, "healthy")},
		"a reboot loses it":           {deployed, lost, readsAll(true), at(0, "pending"), at(10, "degraded"), says("not running: " + app)},
		"and its secret":              {deployed, lost, func(w *world) { w.now.Needs.Missing = []string{"token"} }, at(0, "pending"), at(10, "degraded"), says("missing secrets: token")},
		"it starts late":              {deployed, lost, at(0, "pending"), appIs("active"), at(10, "healthy")},
		"its start is queued":         {deployed, lost, func(w *world) { w.now.Units[0].Queued = true }, at(0, "pending"), at(299, "pending"), at(300, "degraded")},
		"it was down before":          {appIs("inactive"), deployed, lost, at(0, "healthy")},
		"it is ignored":               {ignoringApp, deployed, lost, at(0, "healthy")},
		"--accept-degraded":           {acceptDegraded, deployed, lost, at(0, "warning")},
		"another system boots":        {deployed, restartsInto(oldSystem), readsAll(false)},
		"reset-failed is no repair":   {appFailedLate, appWorks, appIs("inactive"), probe, watch, readsAll(true), at(0, "pending"), at(10, "degraded")},
		"a new start is":              {appFailedLate, probe, then(record.Revived{Units: []string{app}}), appWorks, appIs("active"), watch, at(0, "healthy")},
		"unless its end was not seen": {appFailedLate, probe, then(record.Revived{Failure: cutOff}), appWorks, appIs("active"), watch, at(0, "unknown")},
	}.run(t)
}

func TestStartingUnitsAgainAfterALateFailure(t *testing.T) {
	due := question("is due", func(w *world) bool { return w.r.System().RevivalIsDue() })
	done := question("has started units", func(w *world) bool { return w.r.System().HasRevived() })
	starts := question("units to start", func(w *world) string { return strings.Join(w.r.System().Revivable(w.now), " ") })
	situations{
		"it starts them once":         {probe, due(true), starts(app), done(false), then(record.Revived{Units: []string{app}}), due(false), done(true), says("started again")},
		"they have recovered":         {probe, appWorks, appIs("active"), starts(""), then(record.Revived{}), done(false), omits("started again")},
		"no watch has failed":         {func(w *world) { w.now.Changes = nil }, probe, due(false)},
		"secrets come first":          {newPassword, probe, due(false), place(nil), appWorks, appIs("active"), restart, due(true)},
		"the deploy has failed":       {probe, then(record.Failed{Failure: cutOff}), due(false)},
		"somebody has switched since": {probe, runs(otherSystem), starts("")},
		"a colleague has the lock":    {probe, lockedByAnn, starts("")},
		"our killed deploy has it":    {lockedByAnn, orphaned, probe, starts(app)},
	}.run(t, appFailedLate)
}

func TestNamingStoppedServices(t *testing.T) {
	stopped := all(upToDate, appIs("inactive"), func(w *world) { w.now.Units[0].Stopped = true })
	interrupted := func(w *world) { w.now.Units = host.Units{{Name: app, Interrupted: true}} }
	situations{
		"on an unchanged host":      {stopped, probe, is(verdict.Unchanged), says(verdict.WantedButStopped + app)},
		"the goal boot starts none": {stopped, goal(job.GoalBoot), probe, omits(app)},
		"the switch has stopped it": {probe, activate(interrupted), finalize(), is(verdict.Switched), says(verdict.StaysDown + app)},
		"a rollback may start it":   {probe, activate(interrupted, exits("1")), rollBack(), omits(verdict.StaysDown)},
	}.run(t)
}
