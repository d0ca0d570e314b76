package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestStaleServicesAndClosedPorts(t *testing.T) {
	stale := func(in host.Input) move {
		in.Affected = []string{in.Unit}
		return func(w *world) { w.now.Stale = append(w.now.Stale, in) }
	}
	oldToken := stale(host.Input{Unit: app, Kind: host.SecretInput, Path: "/run/agenix/token"})
	vpn := stale(host.Input{Unit: "tailscaled.service", Kind: host.SecretInput, Path: "/run/agenix/token", Manual: true})
	restartStale := func(w *world) { w.node.Deploy.RestartStale = new(true) }
	cured := all(over, then(record.StaleRead{}))
	leftRunning := func(w *world) { w.activation.Run.Switch.Changes.NotRestarted = []string{app, "user@0.service"} }
	restarts := func(w *world) { w.activation.Run.Switch.Changes.Restarted = []string{app} }
	closes := func(silent bool) move {
		return func(w *world) { w.now.ClosedPorts = []host.ClosedPort{{Port: 80, Unit: app, Silent: silent}} }
	}
	asksAgain := afterwards("another reading is due", func(r *record.Record) bool { return r.System().MayHaveCuredStale() })
	const named = "still using the old secret /run/agenix/token: " + app
	situations{
		"they are named":             {probe, in(job.Copy), activate(oldToken, vpn), next(job.Finalize), finalize(), is(verdict.Switched), says(named + ", tailscaled.service"), says("systemctl restart app.service tailscaled.service")},
		"nothing restarts them":      {probe, activate(oldToken), finalize(), asksAgain(false)},
		"a restart may cure them":    {probe, activate(oldToken), restart, finalize(), asksAgain(true)},
		"so may a reboot":            {withReboot, probe, activate(oldToken), finalize(), reboot(), asksAgain(true)},
		"also when up to date":       {upToDate, oldToken, probe, is(verdict.Unchanged), says(named)},
		"a step has restarted it":    {probe, in(job.Copy), activate(oldToken), finalize(), cured, noNotes},
		"the last reading fails":     {probe, in(job.Copy), activate(oldToken), finalize(), over, then(record.StaleRead{Failure: cutOff}), is(verdict.Switched), says(named), says("could not check")},
		"systemd's own are quiet":    {probe, in(job.Copy), activate(leftRunning, stale(host.Input{Unit: app, Kind: host.UnitInput})), finalize(), says("changed, but not restarted: " + app), says(report.OthersNotRestarted + "1"), omits("user@0")},
		"a port has moved":           {probe, in(job.Copy), activate(restarts, closes(false)), finalize(), is(verdict.Switched), says(app + " no longer listens on port 80")},
		"the deploy fails and stays": {probe, activate(closes(false), appFails), is(verdict.Degraded), says("no longer listens")},
		"the deploy is rolled back":  {autoRollback, probe, activate(closes(false), appFails), rollBack(appWorks), omits("no longer listens")},
		"a service starts slowly":    {probe, in(job.Copy), activate(restarts, closes(true)), finalize(), says("may still be starting")},
		"it has not even restarted":  {probe, in(job.Copy), activate(closes(true)), finalize(), says("no longer listens")},
	}.run(t, restartsStale(false))

	oldFile := stale(host.Input{Unit: app, Kind: host.FileInput, Path: "/etc/app.env"})
	setup := stale(host.Input{Unit: "setup.service", Kind: host.SecretInput, Path: "/run/agenix/token", Manual: true, Obstacle: host.FinishedJob, Blocker: "setup.service"})
	situations{
		"a secret restarts it by default":   {probe, in(job.Copy), activate(oldToken), next(job.Restart), restart, finalize(), cured, is(verdict.Switched), noNotes},
		"also on a host that is up to date": {upToDate, oldToken, probe, next(job.Restart)},
		"a file doesn't":                    {probe, in(job.Copy), activate(oldFile), next(job.Finalize), finalize(), is(verdict.Switched), says("restartStale is not true: " + app)},
		"nor does it change such a host":    {upToDate, oldFile, probe, is(verdict.Unchanged)},
		"a finished job holds it back":      {probe, in(job.Copy), activate(oldToken, setup), next(job.Finalize), finalize(), is(verdict.Switched), says("must run again first: " + app), says("systemctl restart app.service setup.service")},
		"until that has run again":          {upToDate, oldToken, setup, probe, is(verdict.Unchanged), func(w *world) { w.now.Stale = w.now.Stale[:1] }, question("restarts", func(w *world) int { return len(w.r.Plan().Stale.ToRestart(w.now.Stale)) })(1)},

		"restartStale goes by files too": {restartStale, probe, in(job.Copy), activate(oldFile), next(job.Restart)},
		"and waits for no job":           {restartStale, probe, in(job.Copy), activate(oldToken, setup), next(job.Restart)},
		"restartStale restarts it":       {restartStale, probe, in(job.Copy), activate(oldToken), next(job.Restart), restart, shows("restarted stale services: " + app), finalize(), cured, is(verdict.Switched), noNotes},
		"nothing is stale":               {restartStale, probe, in(job.Copy), activate(), next(job.Finalize)},
		"only a VPN is":                  {restartStale, probe, in(job.Copy), activate(vpn), next(job.Finalize)},
		"a reboot follows":               {restartStale, withReboot, oldToken, upToDate, probe, question("restarts", func(w *world) bool { return w.r.Plan().Takes(job.Restart) })(false)},
		"an earlier deploy has left it":  {restartStale, upToDate, oldToken, probe, next(job.Restart), restart, cured, is(verdict.Updated)},
		"it fails":                       {restartStale, probe, in(job.Copy), activate(oldToken), appFails, restart, rollsBack("nothing"), is(verdict.Degraded), says("changed secrets or files"), rejects(true)},
		"it fails with autoRollback":     {restartStale, autoRollback, probe, in(job.Copy), activate(oldToken), appFails, restart, rollsBack(oldSystem)},
		"a rollback restarts it too":     {restartStale, asRollback, probe, in(job.Copy), activate(oldToken), next(job.Restart)},
	}.run(t)
}
