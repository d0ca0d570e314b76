package record_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func passwordOf(unit string, obstacle host.Obstacle) host.Stale {
	return host.Stale{{Unit: unit, Kind: host.SecretInput, Path: "/run/agenix/password", Manual: obstacle != "", Obstacle: obstacle, Blocker: unit}}
}

func staleDatabase(obstacle host.Obstacle) move {
	return func(w *world) { w.now.Stale = passwordOf("db.service", obstacle) }
}

func restartsStale(on bool) move { return func(w *world) { w.node.Deploy.RestartStale = &on } }

func TestSecondStarts(t *testing.T) {
	shares := func(obstacle host.Obstacle) move {
		return func(w *world) { w.now.SecretFacts.Sharers = passwordOf(app, obstacle) }
	}
	tooEarly := all(staleDatabase(""), shares(""), appFails)
	otherFails := func(w *world) { w.now.FailedUnits = append(w.now.FailedUnits, "other.service") }
	isDown := func(unit string) move {
		return func(w *world) {
			w.now.Compared = true
			w.now.Units = host.Units{
				{Name: app, Active: "failed", WantedBy: []string{"proxy.service"}},
				{Name: unit, Active: "inactive", WantedBy: []string{"multi-user.target"}},
			}
		}
	}
	ownPassword := func(units ...string) move {
		return all(restartsStale(false), newPassword, func(w *world) { w.node.Secrets["password"] = nodemap.Secret{Restart: units} }, probe)
	}
	waiting := question("second starts", func(w *world) string { return strings.Join(w.r.System().SecondStarts(), " ") })
	accepts := question("the host accepts the activation", func(w *world) bool {
		_, due := w.r.System().AcceptanceDue()
		return due
	})
	judgedAtOnce := all(waiting(""), next(job.Done), is(verdict.Degraded))
	rolledBack := all(autoRollback, probe, activate(tooEarly), restart, rollsBack(oldSystem), rollBack(), waiting(app), over)
	restored := func(w *world) { w.add(record.StaleRestored{Renewed: w.restarted()}) }
	situations{
		"it then works":                {probe, in(job.Copy), activate(tooEarly), waiting(app), accepts(false), next(job.Restart), appWorks, restart, accepts(true), finalize(), is(verdict.Switched), says("still had the old secret: " + app)},
		"it fails again":               {probe, activate(tooEarly), restart, accepts(false), is(verdict.Degraded)},
		"the restart leaves it out":    {probe, activate(tooEarly), func(w *world) { w.do(in(job.Restart, record.Restarted{Renewed: verdict.Renewed{After: w.now}})) }, next(job.Done), is(verdict.Degraded)},
		"a dependent is down with it":  {probe, activate(tooEarly, isDown("proxy.service")), waiting(app + " proxy.service")},
		"another unit is down":         {probe, activate(tooEarly, isDown("other.service")), judgedAtOnce},
		"another unit has failed":      {probe, activate(tooEarly, otherFails), judgedAtOnce, says("not restarted, because the deploy has failed: db.service")},
		"the activation has failed":    {probe, activate(tooEarly, func(w *world) { w.activation.Run.Switch.Messages.ActivateFailed = true }), waiting(""), is(verdict.ActivationFailed)},
		"it had failed before":         {appFails, probe, activate(tooEarly), waiting("")},
		"it shares nothing":            {probe, activate(staleDatabase(""), appFails), judgedAtOnce},
		"it is a timer's job":          {probe, activate(tooEarly, shares(host.TimerJob)), judgedAtOnce},
		"the database may not restart": {probe, activate(tooEarly, staleDatabase(host.ForbidsRestart)), judgedAtOnce},
		"restartStale is off":          {restartsStale(false), probe, activate(tooEarly), judgedAtOnce},
		"our own secret":               {ownPassword(app, "db.service"), activate(appFails), waiting(app)},
		"our own, but not shared":      {ownPassword(app), activate(appFails), judgedAtOnce},
		"in a rollback":                {asRollback, probe, activate(tooEarly), waiting(app)},
		"after an automatic rollback":  {rolledBack, appWorks, restored, is(verdict.WentBack), omits("newly failed"), omits("not known to work"), accepts(true)},
		"which doesn't help":           {rolledBack, restored, says("newly failed"), accepts(false)},
		"or breaks another unit":       {rolledBack, appWorks, otherFails, restored, says("newly failed: other.service"), accepts(false)},
	}.run(t, restartsStale(true))
}

func TestWhyAStaleServiceIsNotRestarted(t *testing.T) {
	leaves := func(obstacle host.Obstacle) move { return all(probe, activate(staleDatabase(obstacle)), finalize()) }
	reread := func(stale host.Stale) move { return all(over, then(record.StaleRead{Host: host.Host{Stale: stale}})) }
	const command = "systemctl restart db.service"
	situations{
		"the setting is off":         {restartsStale(false), leaves(""), says("because deploy.restartStale is not true: db.service"), says(command)},
		"a timer's job":              {leaves(host.TimerJob), is(verdict.Switched), says("because it is a timer's running job"), omits(command)},
		"a finished job":             {leaves(host.FinishedJob), is(verdict.Switched), says("because it is a finished job"), says(command)},
		"and the deploy fails":       {probe, activate(staleDatabase(host.FinishedJob), appFails), is(verdict.Degraded), says(command)},
		"and is rolled back":         {autoRollback, probe, activate(staleDatabase(host.FinishedJob), appFails), rollBack(func(w *world) { w.now.Stale = nil }), says("don't run again: db.service"), omits(command)},
		"systemd has not answered":   {leaves(host.Unanswered), reread(passwordOf("db.service", "")), is(verdict.Degraded), says("did not answer in time")},
		"the whole check has failed": {probe, activate(func(w *world) { w.now.StaleUnread = true }), finalize(), over, then(record.StaleRead{Failure: cutOff}), is(verdict.Degraded)},
		"but nothing was stale":      {leaves(host.Unanswered), reread(nil), is(verdict.Switched)},
		"or no restart is intended":  {restartsStale(false), leaves(host.Unanswered), reread(passwordOf("db.service", "")), is(verdict.Switched)},
	}.run(t, restartsStale(true))
}
