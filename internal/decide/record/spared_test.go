package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAMissingSecretFailsTheDeploy(t *testing.T) {
	missing := func(w *world) {
		w.now.SecretFacts.Undecrypted, w.now.SecretFacts.AgeError = []string{"/run/agenix/a"}, "age: error: no identity"
	}
	situations{
		"after a switch":        {probe, activate(missing), is(verdict.Degraded), says("not decrypted /run/agenix/a"), says("no identity")},
		"the next deploy tries": {upToDate, missing, probe, question("activates", func(w *world) bool { return w.r.Plan().Needs(verdict.ActActivate) })(true)},
	}.run(t)
}

func TestWhatOurRestartsSpare(t *testing.T) {
	stale := func(carries, wasStale bool) move {
		in := host.Input{Unit: app, Kind: host.SecretInput, Path: "/run/agenix/token", Affected: []string{app, "runner.service"}, WasStale: wasStale}
		if carries {
			in.Carrier = app
		}
		return func(w *world) { w.now.Stale = host.Stale{in} }
	}
	tunnel := stale(true, false)
	runsIn := func(service string) move { return func(w *world) { w.now.DeployerService = service } }
	timer := question("the timer returns to", func(w *world) string { return w.r.Plan().Stale.Refuge })
	spared := all(says("because it may carry our connection"), says("systemctl restart "+app))
	deploys := func(stale move) move { return all(probe, in(job.Copy), activate(stale)) }
	brings := func(u upgrade.Upgrade) move {
		return all(probe, func(w *world) {
			w.add(record.Compared{Moves: w.r.Plan().Upgrades.Moves, Brought: []upgrade.Upgrade{u}})
		})
	}
	minor, major := upgrade.Upgrade{Before: "1.0", After: "1.1"}, upgrade.Upgrade{Before: "1", After: "2", Major: true}
	situations{
		"no timer undoes a major upgrade":    {brings(major), in(job.Copy), activate(tunnel), timer(""), next(job.Finalize), finalize(), spared},
		"unless our own secrets change":      {newPassword, brings(major), timer(oldSystem)},
		"a minor one has the timer":          {brings(minor), in(job.Copy), activate(tunnel), timer(oldSystem), next(job.Restart)},
		"a tunnel restarts under the timer":  {deploys(tunnel), timer(oldSystem), next(job.Restart)},
		"not without one":                    {noTimer, deploys(tunnel), timer(""), next(job.Finalize), finalize(), is(verdict.Switched), spared},
		"nor on a host that is up to date":   {upToDate, tunnel, probe, is(verdict.Unchanged), spared},
		"nor if the old system has the typo": {deploys(stale(true, true)), next(job.Finalize), finalize(), spared},
		"nor in a rollback":                  {asRollback, deploys(tunnel), next(job.Finalize)},
		"nor after an automatic one": {autoRollback, probe, activate(appFails), rollBack(appWorks, tunnel),
			question("restarts", func(w *world) int { return len(w.r.System().StaleToRestart()) })(0)},
		"other services need no timer":   {noTimer, deploys(stale(false, true)), next(job.Restart)},
		"our own secrets have one":       {upToDate, newPassword, probe, timer(newSystem)},
		"the deploy's service":           {runsIn(app), deploys(stale(false, false)), next(job.Finalize), finalize(), says("because it runs this deploy"), says("systemctl restart " + app)},
		"one that the deploy's requires": {runsIn("runner.service"), deploys(stale(false, false)), next(job.Finalize), finalize(), says("also restart runner.service")},
		"one beside the deploy's":        {runsIn("other.service"), deploys(stale(false, false)), next(job.Restart)},
	}.run(t)
}
