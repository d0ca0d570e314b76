package record_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

func TestAServiceThatFailsSinceADowngradeIsNoOldFailure(t *testing.T) {
	const major, minor = "app 2.0 → 1.0", "app 1.2 → 1.1"
	strandedOn := func(system string) move {
		return func(w *world) {
			w.now.Stranded = &host.Stranded{System: system, Services: map[string]string{app: major}}
			appFails(w)
		}
	}
	hasLeft := func(w *world) { w.now.Tried = []string{otherSystem} }
	// compare answers the one comparison that is due, which must be with this system.
	compare := func(from, change, failure string) move {
		return func(w *world) {
			moves := w.r.Stranded().Uncompared()
			if len(moves) != 1 || moves[0].From != from {
				w.t.Fatalf("the comparisons that are due: got %v, want one with %s", moves, from)
			}
			e := record.VersionsCompared{Move: moves[0], Failure: failure}
			if u, ok := upgrade.Parse(change); ok {
				e.Changes = stranded.Listed([]upgrade.Upgrade{u})
			}
			w.add(e)
		}
	}
	check := all(over, then(record.StrandedChecked{}))
	finds := func(from, change string) move { return all(over, compare(from, change, ""), check) }
	start := func(meanwhile ...move) move {
		return func(w *world) {
			w.do(meanwhile...)
			w.add(record.StrandedStarted{Units: []string{app}, Host: new(w.now)})
		}
	}
	records := afterwards("the host's new record", func(r *record.Record) string {
		switch line := r.Outcome().OutcomeLine("id"); {
		case line == nil:
			return "none"
		case line.Stranded == nil:
			return "cleared"
		default:
			return fmt.Sprint(line.Stranded.System, " ", line.Stranded.Services[app])
		}
	})
	startIsDue := question("a start is due", func(w *world) bool { return w.r.Stranded().StartIsDue() })
	comparisons := afterwards("comparisons that are due", func(r *record.Record) int { return len(r.Stranded().Uncompared()) })
	unproven := question("services to read again", func(w *world) int { return len(w.r.Stranded().Unproven()) })
	holdsNoneBack := afterwards("other nodes go on", func(r *record.Record) bool { return r.Outcome().IsOnlyUnwell() })(true)
	fails := all(is(verdict.Degraded), says("still failing since the host downgraded "+major+": "+app), means("backup"), omits("rollback"),
		holdsNoneBack, rollsBack("nothing"), blames(false))
	appIs := func(unit host.Unit) move {
		unit.Name = app
		return func(w *world) { w.now.Units = host.Units{unit} }
	}
	frozen := func(w *world) { w.now.Freeze = &host.Freeze{} }
	testedNewer := func(change string) move {
		return func(w *world) {
			w.now.Failure = &host.Failure{System: otherSystem, Downgrades: map[string][]string{w.now.Running: {change}}}
		}
	}

	situations{
		"it still fails":               {strandedOn(newSystem), probe, startIsDue(true), start(), startIsDue(false), check, fails, records("none")},
		"its data was restored":        {strandedOn(newSystem), probe, start(appWorks), check, is(verdict.Unchanged), says("started again"), records("cleared")},
		"it runs already":              {strandedOn(newSystem), appWorks, probe, check, is(verdict.Unchanged), records("cleared")},
		"the probe has caught a start": {strandedOn(newSystem), appWorks, probe, start(appFails), check, fails},
		"systemd doesn't answer":       {strandedOn(newSystem), probe, start(appWorks, systemdHangs), check, fails},
		"so has the last reading":      {strandedOn(newSystem), probe, start(appWorks), over, unproven(1), then(record.StrandedChecked{Failed: []string{app}}), fails},
		"no further reading succeeds":  {strandedOn(newSystem), appWorks, probe, over, then(record.StrandedChecked{IsCutShort: true}), is(verdict.Unchanged), says("could not check"), records("none")},
		"somebody has stopped it":      {strandedOn(newSystem), appWorks, appIs(host.Unit{Load: "loaded", Active: "inactive"}), probe, check, is(verdict.Unchanged), records("none")},
		"it has finished its work":     {strandedOn(newSystem), appWorks, appIs(host.Unit{Load: "loaded", Active: "inactive", Done: true}), probe, check, records("cleared")},
		"it is a timer's job":          {testedNewer(major), appFails, appIs(host.Unit{Active: "failed", TimerJob: true}), probe, check, is(verdict.Unchanged)},
		"a plan only warns":            {strandedOn(newSystem), probe, is(verdict.Unchanged), records("none")},
		"the host is frozen":           {strandedOn(newSystem), frozen, probe, startIsDue(false), check, fails},
		"the node ignores it":          {ignoringApp, strandedOn(newSystem), probe, check, is(verdict.Unchanged), records("cleared")},
		"the operator accepts it":      {acceptDegraded, strandedOn(newSystem), probe, check, is(verdict.Unchanged), says("accepted: still"), records("cleared")},
		"only the boot entry is asked": {goal(job.GoalBoot), strandedOn(newSystem), probe, startIsDue(false), check, is(verdict.Unchanged), records("none")},
		"an unrelated old failure":     {appFails, probe, comparisons(0), check, is(verdict.Unchanged), records("none")},

		"the guard has rolled back":        {hasLeft, appFails, probe, finds(otherSystem, major), fails, records(newSystem + " " + major)},
		"from a minor version":             {hasLeft, appFails, probe, finds(otherSystem, minor), is(verdict.Unchanged), records("none")},
		"from the same version":            {hasLeft, appFails, probe, finds(otherSystem, ""), is(verdict.Unchanged)},
		"and nothing fails":                {hasLeft, probe, finds(otherSystem, major), is(verdict.Unchanged), records("cleared")},
		"and the start helps":              {hasLeft, appFails, probe, compare(otherSystem, major, ""), start(appWorks), check, is(verdict.Unchanged), records("cleared")},
		"a reboot has ended a test":        {testedNewer(major), appFails, probe, check, fails, records(newSystem + " " + major)},
		"it was a test of a minor version": {testedNewer(minor), appFails, probe, check, is(verdict.Unchanged)},
	}.run(t, upToDate)

	situations{
		"an unrelated change": {autoRollback, strandedOn(oldSystem), probe, startIsDue(false), activate(), finalize(), finds(oldSystem, ""), fails,
			records(newSystem + " " + major)},
		"the systems can't be read": {strandedOn(oldSystem), deploy, over, compare(oldSystem, "", "timed out"), check, fails},
		"the newer version works":   {strandedOn(oldSystem), probe, activate(appWorks), finalize(), finds(oldSystem, "app 1.0 → 2.0"), unproven(0), is(verdict.Switched), records("cleared")},
		"it fails as well":          {strandedOn(oldSystem), deploy, finds(oldSystem, "app 1.0 → 2.0"), is(verdict.Switched), records("cleared")},
		"the record's system is gone": {strandedOn(otherSystem), deploy, over, compare(otherSystem, "", "no such path"), check, is(verdict.Switched),
			says("could not check")},
		"or only can't be read": {strandedOn(otherSystem), func(w *world) { w.now.Generations = []host.Generation{{Number: 1, System: otherSystem}} },
			deploy, over, compare(otherSystem, "", "timed out"), check, fails},
		"a deploy breaks another unit": {strandedOn(oldSystem), probe, activate(func(w *world) { w.now.FailedUnits = []string{app, "web.service"} }), over,
			afterwards("downgrades in the failure's record", func(r *record.Record) int { return len(r.Outcome().OutcomeLine("id").Failed.FailedDowngrades) })(0)},
		"an automatic rollback strands it": {autoRollback, probe, activate(appFails), rollBack(), finds(newSystem, minor), is(verdict.WentBack),
			records(oldSystem + " " + minor)},
		"an automatic rollback repairs it": {autoRollback, probe, activate(appFails), rollBack(appWorks), comparisons(0), check, records("cleared")},
		"a rollback by hand leaves it down": {asRollback, appFails, shopGoes("2", "1"), activate(), finalize(), finds(oldSystem, major),
			is(verdict.Degraded), records(newSystem + " " + major)},
		"another build fails like the last": {hasLeft, probe, activate(appFails), finds(otherSystem, "app 1#aa → 1#bb"), records("cleared")},
	}.run(t)
}
