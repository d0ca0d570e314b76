package record_test

import (
	"slices"
	"strings"
	"testing"

	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// compared probes the host and compares the systems, of which these have a newer shop than the others.
func compared(newer ...string) move {
	return all(probe, func(w *world) {
		e := record.Compared{Moves: w.r.Plan().Upgrades.Moves}
		if slices.ContainsFunc(e.Moves, func(m upgrades.Move) bool { return slices.Contains(newer, m.From) != slices.Contains(newer, m.To) }) {
			e.Upgrades = []upgrade.Upgrade{{Service: "shop", Program: "shop", Before: "1", After: "2"}}
		}
		w.add(e)
	})
}

func TestRollbackUnlessUpgraded(t *testing.T) {
	limited := func(on bool) move { return func(w *world) { w.node.Deploy.UnlessUpgraded = &on } }
	explain := func(w *world) {
		if why := w.r.Outcome().Withheld(); why != "" {
			w.add(why)
		}
	}
	stays := all(activate(appFails), rollsBack("nothing"), explain, is(verdict.Degraded), says("not rolled back, because"))
	otherFailed := func(w *world) { w.now.Unproven = &host.Activation{Before: oldSystem, Systems: []string{otherSystem}} }
	staged := func(w *world) { w.now.LinkOrder.Staged = true }
	careful := health
	careful.UnlessUpgraded = true
	timedOut := func(w *world) {
		w.add(record.Compared{Moves: w.r.Plan().Upgrades.Moves, Failure: errors.New("no answer")})
	}
	situations{
		"a typo":                              {compared(), activate(appFails), rollsBack(oldSystem)},
		"an upgrade":                          {compared(newSystem), stays, says("shop 1 → 2"), advises(true)},
		"a healthy upgrade":                   {compared(newSystem), activate(), explain, finalize(), is(verdict.Switched), omits("not rolled back")},
		"true ignores it":                     {limited(false), compared(newSystem), activate(appFails), rollsBack(oldSystem)},
		"so does a step":                      {with(health), compared(newSystem), activate(), fail(health, denied), rollsBack(oldSystem)},
		"a step with the same limit":          {with(careful), compared(newSystem), activate(), fail(careful, denied), rollsBack("nothing"), explain, says("shop 1 → 2")},
		"that step after an edit":             {with(careful), compared(), activate(), fail(careful, denied), rollsBack(oldSystem)},
		"a failure that never rolls back":     {compared(newSystem), activate(), finalize(appFails), explain, omits("not rolled back")},
		"no comparison":                       {probe, stays},
		"a failed comparison":                 {probe, timedOut, stays, says("no answer")},
		"a colleague has deployed since":      {compared(), runs(otherSystem), probe, stays},
		"a retry of a failed upgrade":         {runs(newSystem), failedTry, compared(newSystem), stays},
		"an edit after a failed upgrade":      {runs(otherSystem), otherFailed, compared(otherSystem, newSystem), stays},
		"an upgrade has run in between":       {otherFailed, compared(otherSystem), stays},
		"an upgrade that never became final":  {runs(otherSystem), compared(otherSystem, newSystem), stays},
		"a staged upgrade that has never run": {boots(otherSystem), staged, compared(otherSystem), activate(appFails), rollsBack(oldSystem)},
		"a typo after a good upgrade":         {runs(otherSystem), boots(otherSystem), compared(otherSystem, newSystem), activate(appFails), rollsBack(otherSystem)},
		"only a secret changes":               {upToDate, newPassword, place(nil), appFails, restart, rollsBack("secrets")},
	}.run(t, autoRollback, limited(true))
}

func TestProgramsThatHaveNotRun(t *testing.T) {
	shop := upgrade.Upgrade{Program: "shop", Before: "1", After: "2"}
	// Several services get the new shop, and the list of upgrades names only the first.
	upgrades := func(services ...string) move {
		return all(probe, func(w *world) {
			e := record.Compared{Moves: w.r.Plan().Upgrades.Moves}
			for _, service := range services {
				c := upgrade.Candidate{Upgrade: shop, KeepsData: true}
				c.Service = service
				e.Each = append(e.Each, c)
			}
			e.Upgrades = upgrade.Confirm(e.Each, nil)
			w.add(e)
		})
	}
	asks := question("asks about", func(w *world) string {
		_, services := w.r.Outcome().UpgradedServices()
		return strings.Join(services, " ")
	})
	unstarted := func(services ...string) move { return then(record.Unstarted(services)) }
	downgrade := shop.Reversed()
	downgrade.Service = "job"
	downgraded := then(record.Downgrades{Made: []upgrade.Upgrade{downgrade}})
	rolledBack := all(rollBack(appWorks), over, downgraded)
	backup, migrating := drain, migrate
	backup.OnUpgrade = []string{"*"}
	migrating.GoBack = true
	unlessUpgraded := func(w *world) { w.node.Deploy.UnlessUpgraded = new(true) }
	situations{
		"none has run":                  {upgrades("job", "web"), activate(appFails), asks("job web"), unstarted("job", "web"), rollsBack(oldSystem), rolledBack, omits("downgrades")},
		"one has run":                   {upgrades("job", "web"), activate(appFails), unstarted("job"), rollsBack("nothing"), rolledBack, says("this downgrades")},
		"all have run":                  {upgrades("job"), activate(appFails), unstarted(), rollsBack("nothing")},
		"it starts during the rollback": {upgrades("job"), activate(appFails), unstarted("job"), rollBack(appWorks), unstarted(), over, downgraded, says("this downgrades")},
		"a step has run":                {with(drain), upgrades("job"), pass(drain), activate(appFails), asks("")},
		"a step has failed":             {with(migrating), upgrades("job"), activate(), fail(migrating, denied), asks("")},
		"only a backup has run":         {with(backup), upgrades("job"), pass(backup), activate(appFails), asks("job")},
		"only a check has failed":       {with(health), upgrades("job"), activate(), fail(health, denied), asks("job")},
		"no answer":                     {upgrades("job"), activate(appFails), rollsBack("nothing")},
		"a healthy deploy":              {upgrades("job"), activate(), asks("")},
	}.run(t, autoRollback, unlessUpgraded)
}

func TestBootEntryOfAFailedUpgrade(t *testing.T) {
	safe := afterwards("the entry is safe", func(r *record.Record) bool { return r.Outcome().EntryObstacle() == "" })
	broken := afterwards("broken units", func(r *record.Record) string { return strings.Join(r.Outcome().BrokenUnits(), " ") })
	older := []upgrade.Upgrade{{Service: "shop", Program: "shop", Before: "2", After: "1", Downgrade: true}}
	found := func(events ...record.Event) move {
		return all(over, then(events...), then(record.Downgrades{ByReboot: older}))
	}
	keep := func(meanwhile ...move) move {
		return func(w *world) {
			w.do(over, then(record.UpgradeKept{Run: w.supervise(boots(newSystem), meanwhile)}))
		}
	}
	newKernel := func(w *world) { w.now.NeedsReboot = []string{"kernel"} }
	wontBoot := then(record.Inspection{Dangers: []danger.Danger{{Name: "missing-device", Kind: danger.Boot}}})
	situations{
		"a failed unit":            {probe, activate(appFails), safe(true)},
		"a failed check":           {with(health), probe, activate(), fail(health, denied), safe(true)},
		"an interrupted check":     {with(health), probe, activate(), fail(health, ctrlC), safe(false)},
		"a missing secret":         {probe, activate(func(w *world) { w.now.SecretFacts.Undecrypted = []string{"/run/agenix/vpn"} }), safe(false)},
		"one beside a failed unit": {probe, activate(appFails, func(w *world) { w.now.SecretFacts.Undecrypted = []string{"/run/agenix/vpn"} }), safe(false)},
		"a failed script":          {probe, activate(exits("2"), appFails), safe(false)},
		"no login":                 {noTimer, probe, activate(appFails, loginFails(denied)), safe(false)},
		"a test":                   {goal(job.GoalTest), probe, activate(appFails), safe(false)},
		"a system that won't boot": {onlyWarns, probe, wontBoot, activate(appFails), safe(false)},
		"nobody could check that":  {probe, then(record.Inspection{Failure: "no answer"}), activate(appFails), safe(false)},

		"a unit that fails beside a check": {with(health), probe, activate(), appFails, look, fail(health, denied), broken(app)},
		"one that had failed before":       {with(health), appFails, probe, activate(), fail(health, denied), broken("")},
		"one that may fail":                {with(health), ignoringApp, probe, activate(appFails), fail(health, denied), broken("")},

		"the host has an obstacle": {probe, activate(appFails), found(record.EntryWithheld("sshd is down")), says("a reboot would downgrade shop 2 → 1"), says("stays old, because sshd is down")},
		"the record has one":       {probe, activate(exits("2"), appFails), found(), says("stays old, because the activation itself")},
		"a test needs no excuse":   {goal(job.GoalTest), probe, activate(appFails), found(), says("a reboot would downgrade"), omits("stays old")},
		"no reboot is advised":     {with(health), probe, activate(newKernel), fail(health, denied), found(), omits("reboot advised")},
		"nor if the loader fails":  {probe, activate(newKernel), finalize(loaderSays("no disk")), omits("reboot advised")},
		"but after a success":      {probe, activate(newKernel), finalize(), says("reboot advised")},

		"the entry is made": {probe, activate(appFails), keep(), is(verdict.Degraded), says("has its boot entry"), means("A reboot starts the new system")},
		"the loader fails":  {probe, activate(appFails), keep(boots(oldSystem), exits("1")), is(verdict.Degraded), says("could not make the boot entry")},
		"contact is lost":   {probe, activate(appFails), keep(unseen(cutOff)), is(verdict.Degraded), means("can't tell which system a reboot starts")},
	}.run(t)
}

func TestReturnsToAnEarlierSystem(t *testing.T) {
	back := []upgrades.Move{{From: newSystem, To: oldSystem}}
	returns := afterwards("returns to the old system", func(r *record.Record) string {
		all := r.Outcome().Returns()
		var found []string
		for name, moves := range map[string][]upgrades.Move{"made": all.Made, "reboot": all.ByReboot, "rollback": all.ByRollback} {
			if slices.Equal(moves, back) {
				found = append(found, name)
			}
		}
		slices.Sort(found)
		return strings.Join(found, " ")
	})
	situations{
		"a good deploy":         {deploy, returns("")},
		"a failed unit":         {probe, activate(appFails), history, returns("reboot rollback")},
		"an automatic rollback": {autoRollback, probe, activate(appFails), rollBack(appWorks), returns("made")},
		"a lock-out":            {probe, activate(loginFails(denied), timerEnds("ended", oldSystem)), returns("made")},
		"an unnoticed reboot":   {probe, activate(appFails), restartsInto(oldSystem), history, returns("made")},
		"contact is lost":       {probe, activate(unseen(cutOff)), returns("rollback")},
		"a rollback that fails": {asRollback, probe, activate(appFails), returns("")},
	}.run(t)
}
