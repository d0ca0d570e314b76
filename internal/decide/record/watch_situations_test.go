package record_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestHostsUnderWatch(t *testing.T) {
	var (
		aftermath *record.Aftermath
		reading   record.Reading
		rules     record.WatchRules
		ended     = time.Unix(100, 0)
	)
	watchAfter := func(earlier *report.LateFailure) move {
		return func(w *world) {
			over(w)
			reading, rules = record.Reading{Answers: []steps.Answer{{Holds: true}}}, record.WatchRules{OwnDeploys: []string{"sibling"}}
			aftermath = record.NewAftermath(w.r, ended, func(string) *report.LateFailure { return earlier })
		}
	}
	at := func(seconds time.Duration, want string) move {
		return question(fmt.Sprint("health after ", seconds*time.Second), func(w *world) string {
			reading.At, reading.Host = ended.Add(seconds*time.Second), w.now
			switch health := aftermath.Assess(reading, rules); {
			case health.Failed != nil:
				w.add(*health.Failed)
				return string(aftermath.Judge(advice.Call{}).Verdict)
			case health.Over:
				return "not ours"
			case health.Pending:
				return "pending"
			case health.Trouble != nil:
				return "warning"
			}
			return "healthy"
		})(want)
	}
	watch := watchAfter(nil)
	watched := question("watched", func(*world) bool { return aftermath != nil })
	checks := question("repeated checks", func(*world) int { return len(aftermath.Checks) })
	dies := func(unit string) move {
		return func(w *world) {
			w.now.FailedUnits, w.now.Units = []string{unit}, host.Units{{Name: unit, Active: "failed"}}
		}
	}
	lockedBy := func(run string) move { return func(w *world) { w.now.LastHold.Run = run } }
	silent := func(*world) { reading.Failure = cutOff }
	answers := func(*world) { reading.Failure = nil }
	canary := func(*world) { rules.MustAnswer, rules.IsCanary = true, true }
	checked := all(with(health), probe, activate(), pass(health), review, finalize(), watch)
	lateOn := func(system string) *report.LateFailure {
		return &report.LateFailure{Units: []string{app}, To: &host.Systems{Running: system}}
	}
	needsHistory := question("needs the host's history", func(w *world) bool { return aftermath.NeedsHistory(w.now, rules) })
	changedBy := func(run string, purpose host.ChangePurpose, system string) move {
		return all(lockedBy("theirs"), func(w *world) { w.now.Changes = []host.Change{{Deploy: run, Purpose: purpose, System: system}} })
	}
	lastBoots := question("the result's default", func(w *world) string { return w.result().To.Profile })
	offersRollback := question("offers a rollback", func(w *world) bool { return w.r.Outcome().MayAdviseRollback() })
	lacksPassword := func(w *world) { w.now.SecretFacts.Missing = []string{w.node.SecretFile("password")} }
	rotated := all(upToDate, newPassword, place(nil), restart, watch)
	withoutSecrets := all(newPassword, noSecrets, func(w *world) { w.now.Secrets = nil })
	lateCheck := watchAfter(&report.LateFailure{Checks: []string{"health"}})
	situations{
		"it stays healthy":            {deploy, watch, at(60, "healthy")},
		"its deploy has failed":       {probe, activate(appFails), watch, watched(false)},
		"it was unchanged":            {upToDate, probe, watch, watched(false)},
		"only a secret was new":       {upToDate, newPassword, place(nil), restart, watch, appFails, at(1, "pending")},
		"a reboot clears its secret":  {rotated, restartsInto(newSystem), lacksPassword, dies(app), at(1, "degraded"), says("lost its secrets: password\nthe host has rebooted"), omits("rollback")},
		"its key is on a disk":        {rotated, restartsInto(newSystem), at(1, "healthy")},
		"somebody deletes the secret": {rotated, lacksPassword, at(1, "degraded"), omits("rebooted")},
		"a colleague has dropped it":  {rotated, lockedBy("theirs"), lacksPassword, at(1, "not ours")},
		"it never had that secret":    {withoutSecrets, deploy, watch, lacksPassword, at(1, "healthy")},
		"it had it from another run":  {withoutSecrets, func(w *world) { w.now.SecretFacts.Present = []string{"password"} }, deploy, watch, lacksPassword, at(1, "degraded")},
		"a service dies":              {deploy, watch, dies(app), at(5, "pending"), at(14, "pending"), at(15, "degraded"), says("; first seen 5s after"), journals(app), advises(true)},
		"it recovers":                 {deploy, watch, dies(app), at(5, "pending"), appWorks, at(10, "healthy"), dies(app), at(15, "pending")},
		"it never settles":            {deploy, watch, dies(app), at(1, "pending"), dies("b.service"), at(660, "pending"), dies(app), at(661, "unknown")},
		"its failure is accepted":     {acceptDegraded, deploy, watch, dies(app), at(5, "warning")},
		"it is ignored":               {ignoringApp, deploy, watch, dies(app), at(5, "healthy")},
		"it had failed before":        {dies(app), deploy, watch, at(5, "healthy")},
		"the deploy never touched it": {deploy, watch, appFails, at(5, "pending")},
		"a reboot touches everything": {withReboot, probe, finalize(), reboot(), watch, appFails, at(5, "pending")},
		"a timer's job fails": {deploy, watch, dies(app), func(w *world) {
			w.now.Units = host.Units{{Name: app, Active: "failed", SameJobIn: []string{oldSystem}}}
		}, at(5, "healthy")},
		"a changed one fails": {deploy, watch, dies(app), func(w *world) {
			w.now.Units = host.Units{{Name: app, Active: "failed", SameJobIn: []string{newSystem}}}
		}, at(5, "pending")},
		"somebody's systemd-run fails": {deploy, watch, dies(app), func(w *world) { w.now.Units[0].Transient = true }, at(5, "healthy")},
		"a check stops passing":        {checked, at(1, "healthy"), func(*world) { reading.Answers[0].Holds = false }, at(2, "pending"), at(12, "after-failed"), says("did not pass\nfirst seen 2s")},
		"a check can't be run":         {checked, func(*world) { reading.Answers[0].Err = cutOff }, at(2, "pending")},
		"a later step may have ended what it checks": {with(dump, health, migrate), probe, pass(dump), activate(), pass(health), pass(migrate), review, finalize(),
			watch, checks(0), then(record.StillPasses("health")), watch, checks(1)},
		"it falls silent":                           {deploy, watch, silent, at(1, "pending"), at(11, "warning"), at(400, "warning")},
		"a canary falls silent":                     {deploy, watch, canary, silent, at(1, "pending"), at(300, "pending"), at(301, "unknown")},
		"it answers in between":                     {deploy, watch, canary, silent, at(1, "pending"), answers, at(2, "healthy"), silent, at(301, "pending")},
		"its systemd hangs":                         {deploy, watch, systemdHangs, at(1, "pending")},
		"it is booting":                             {deploy, watch, restartsInto(""), at(1, "pending")},
		"it reboots into the new system":            {deploy, watch, restartsInto(newSystem), at(1, "healthy")},
		"it reboots into the old one":               {deploy, watch, restartsInto(oldSystem), at(1, "rebooted"), lastRuns(oldSystem)},
		"somebody switches it":                      {deploy, watch, runs(otherSystem), at(1, "not ours")},
		"a colleague deploys to it":                 {deploy, watch, lockedBy("theirs"), at(1, "not ours")},
		"another node of this run does":             {deploy, watch, lockedBy("sibling"), at(1, "healthy")},
		"a retry finds the broken canary unchanged": {upToDate, dies(app), probe, watchAfter(lateOn(newSystem)), at(0, "pending"), at(10, "degraded"), says("since an earlier deploy"), offersRollback(true)},
		"that failure was another system's":         {upToDate, dies(app), probe, watchAfter(lateOn(oldSystem)), watched(false)},
		"it has been repaired":                      {upToDate, probe, watchAfter(lateOn(newSystem)), watched(false)},
		"a retry repeats the failed check":          {upToDate, with(health), probe, watchAfter(&report.LateFailure{Checks: []string{"health"}}), checks(1)},
		"its boot entry has failed":                 {probe, activate(), finalize(exits("1")), watch, watched(false)},
		"it has failed in the deploy, as accepted":  {acceptDegraded, probe, activate(dies(app)), finalize(), watch, at(5, "healthy")},
		"an old crash loop pauses in the deploy":    {dies(app), probe, activate(), finalize(appWorks), watch, dies(app), at(5, "healthy")},
		"the deploy repairs it only for a moment":   {dies(app), probe, activate(appWorks), finalize(), watch, appFails, at(5, "pending")},
		"the probe has found it running": {func(w *world) { w.now.Restarting = []string{app} }, probe,
			activate(appFails, func(w *world) { w.now.Unproven = &host.Activation{FailedBefore: []string{app}} }), finalize(appWorks), watch, dies(app), at(5, "healthy")},
		"two hiccups are an hour apart": {deploy, watch, dies(app), at(1, "pending"), appWorks, at(2, "healthy"), dies("b.service"), at(3600, "pending")},
		"a check may take an hour": {with(health), func(w *world) { w.node.After[0].Within = nodemap.Duration(time.Hour) }, probe, activate(), pass(health), review, finalize(), watch,
			func(*world) { reading.Answers[0].Holds = false }, at(1, "pending"), at(3600, "pending"), at(3601, "after-failed")},
		"a guard has skipped the check":            {with(health), probe, activate(), omit(health, steps.Skipped), finalize(), watch, checks(0)},
		"the check belongs to an action":           {with(health), func(w *world) { w.node.After[0].Run = script }, probe, activate(), omit(health, steps.Holds), finalize(), watch, checks(0)},
		"somebody reboots it into their system":    {deploy, watch, boots(otherSystem), restartsInto(otherSystem), at(1, "not ours")},
		"the last lock is an old one":              {lockedBy("earlier"), deploy, watch, at(1, "healthy"), lockedBy(""), at(2, "healthy")},
		"nixos-rebuild rolls it back":              {deploy, watch, runs(oldSystem), needsHistory(false), lockedByAnn, at(1, "not ours")},
		"it rolls back a canary":                   {deploy, watch, canary, needsHistory(false), runs(oldSystem), boots(oldSystem), needsHistory(true), at(1, "superseded"), lastBoots(oldSystem)},
		"a colleague begins to roll back a canary": {deploy, watch, canary, changedBy("theirs", host.ForRollback, otherSystem), needsHistory(true), at(1, "superseded")},
		"that rollback is an old one":              {deploy, watch, canary, changedBy("earlier", host.ForRollback, oldSystem), at(1, "not ours")},
		"it returns to our system":                 {deploy, watch, canary, changedBy("theirs", host.ForRollback, newSystem), at(1, "not ours")},
		"a colleague deploys to a canary":          {deploy, watch, canary, changedBy("theirs", "", otherSystem), runs(otherSystem), at(1, "not ours")},
		"a colleague keeps a canary locked":        {deploy, watch, canary, lockedBy("theirs"), lockedByAnn, at(1, "pending"), at(300, "pending"), at(301, "not ours")},
		"an unchanged host has no late failure":    {upToDate, dies(app), probe, watch, watched(false), watchAfter(&report.LateFailure{}), watched(false)},
		"a push doesn't ask about it":              {goal(job.GoalPush), upToDate, dies(app), probe, watchAfter(lateOn(newSystem)), watched(false)},
		"a retry finds it in a crash loop":         {upToDate, func(w *world) { w.now.Restarting = []string{app} }, probe, watchAfter(lateOn(newSystem)), appFails, at(1, "pending")},
		"a retry loses contact":                    {upToDate, dies(app), probe, watchAfter(lateOn(newSystem)), canary, silent, at(0, "pending"), at(300, "unknown"), omits("earlier deploy"), offersRollback(false)},
		"a retry repeats no other check":           {upToDate, with(health), probe, watchAfter(lateOn(newSystem)), checks(0)},
		"nor any with --no-steps":                  {upToDate, noSteps, with(health), probe, lateCheck, checks(0)},
		"ssh's error has several lines":            {deploy, watch, canary, func(*world) { reading.Failure = &cause.Failure{Text: message.Of("No route.\nmore")} }, at(0, "pending"), at(300, "unknown"), says("No route\nfirst seen")},
		"a reading has no boot default":            {deploy, watch, boots(""), dies(app), at(0, "pending"), at(10, "degraded"), lastBoots(newSystem)},
		"a new system has no earlier failure":      {with(health), probe, activate(), omit(health, steps.Skipped), finalize(), lateCheck, checks(0)},
		"a canary is only on test":                 {goal(job.GoalTest), probe, activate(), watch, canary, needsHistory(false), at(1, "healthy"), restartsInto(oldSystem), at(2, "rebooted"), lastRuns(oldSystem)},
		"somebody ends that test":                  {goal(job.GoalTest), probe, activate(), watch, canary, runs(oldSystem), at(1, "superseded")},
		"a canary returns to an earlier test":      {runs(otherSystem), deploy, watch, canary, runs(otherSystem), at(1, "superseded")},
		"the last lock is our own":                 {probe, activate(lockedBy("ours")), finalize(), watch, at(1, "healthy")},
		"a retry of a test finds it broken":        {goal(job.GoalTest), runs(newSystem), dies(app), probe, watchAfter(lateOn(newSystem)), watched(true)},
	}.run(t)
}

func TestAfterALockOut(t *testing.T) {
	untouchedKey := &cause.Failure{Cause: cause.Cause{Kind: cause.NoSignature}}
	rolledBackByTimer := func(w *world) {
		w.now.Runs = []host.Run{{ID: "earlier", Name: host.Activating, System: otherSystem}, {ID: "earlier", Name: "back", State: "ended", System: newSystem}}
	}
	settles := afterwards("settled lock-out", func(r *record.Record) string { return r.Outcome().SettledLockOut() })
	notes := afterwards("line for the host's history", func(r *record.Record) host.ChangePurpose { return r.Outcome().Kept() })
	undone := all(upToDate, asRollback, func(w *world) {
		w.now.Generation = 4
		w.now.Changes = []host.Change{{Step: host.ChangeActivates, System: oldSystem, Before: host.Snapshot{Running: newSystem, Profile: newSystem, Generation: 4}}}
	})
	situations{
		"nobody touched the security key":                {probe, activate(loginFails(untouchedKey), timerEnds("ended", oldSystem)), because(cause.TestLoginUnsigned)},
		"the same after a step":                          {probe, activate(), then(record.LoggedIn{Failure: untouchedKey}), because(cause.TestLoginUnsigned)},
		"the change is reverted in the flake":            {upToDate, rolledBackByTimer, probe, settles("earlier"), notes("")},
		"a push settles nothing":                         {goal(job.GoalPush), upToDate, rolledBackByTimer, probe, settles("")},
		"a rolled-back system is in the history already": {probe, activate(appFails), rollBack(appWorks), notes("")},
		"a rolled-back secret is not":                    {upToDate, newPassword, place(nil), restart, then(record.LoggedIn{Failure: denied}, record.SecretsRejected{}), newPassword, restore, notes(host.ForFailure)},
		"a second login waits for approval":              {probe, activate(loginFails(denied), timerEnds("confirmed", newSystem), secondLogin(&cause.Failure{Cause: cause.Cause{Kind: cause.LoginHeld}})), because(cause.TestLoginHeld)},
		"the key was touched only once":                  {probe, activate(), then(record.LoggedIn{}, record.LoggedIn{Failure: untouchedKey}), rollBack(), because(cause.TestLoginUnsigned)},
		"somebody else has confirmed it":                 {probe, activate(loginFails(untouchedKey), timerEnds("confirmed", newSystem)), finalize(), because(0)},
		"sudo breaks on this machine":                    {scheduled(func(j *job.Job) { j.Here = true }), deploy, because(0), then(record.LoggedIn{Failure: denied}), because(cause.LocalElevation)},
		"there was none":                                 {upToDate, probe, settles("")},
		"secrets settle nothing":                         {goal(job.GoalSecrets), upToDate, rolledBackByTimer, probe, settles("")},
		"nor does a failure":                             {upToDate, rolledBackByTimer, notRoot, probe, settles("")},
		"an activation settles it itself":                {rolledBackByTimer, deploy, settles("")},
		"the host is not known to work":                  {goal(job.GoalBoot), upToDate, rolledBackByTimer, failedTry, probe, settles("")},
		"the next rollback may go further":               {undone, probe, notes(host.ForRollback)},
		"but not after a preview":                        {undone, goal(job.GoalDryActivate), probe, notes("")},
		"or after a failed rollback":                     {undone, probe, then(record.Failed{Failure: cutOff}), notes("")},
	}.run(t)
}
