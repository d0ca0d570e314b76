package record_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func lastLook(w *world) { w.do(over, then(record.LookedLast{Host: w.now})) }

func TestBootEntries(t *testing.T) {
	silence := all(over, then(record.LookedLast{Failure: cutOff}))
	tested := all(goal(job.GoalTest), probe, activate())
	situations{
		"the loader fails":                          {probe, activate(), finalize(exits("1")), is(verdict.Unfinalized), hostChanged(verdict.Yes), because(0)},
		"contact is lost":                           {probe, activate(), finalize(unseen(cutOff)), is(verdict.Unknown)},
		"a service dies meanwhile":                  {probe, activate(), finalize(appFails), is(verdict.Degraded), rejects(true)},
		"that is accepted":                          {acceptDegraded, probe, activate(), finalize(appFails), is(verdict.Switched), says(app)},
		"that service is ignored":                   {ignoringApp, probe, activate(), finalize(appFails), is(verdict.Switched)},
		"the goal boot can't have caused it":        {goal(job.GoalBoot), probe, finalize(appFails), is(verdict.Staged)},
		"systemd stops answering":                   {probe, activate(), finalize(systemdHangs), is(verdict.Unknown), rejects(true)},
		"only the loader is reinstalled":            {upToDate, installLoader, probe, finalize(), is(verdict.Updated)},
		"the connection drops at the very end":      {deploy, silence, is(verdict.Switched), says("connection was lost")},
		"after test, that may be a reboot":          {tested, silence, is(verdict.Unknown)},
		"after test, it was a reboot":               {tested, restartsInto(oldSystem), lastLook, is(verdict.Rebooted)},
		"a failed deploy notices a reboot too":      {probe, activate(appFails), restartsInto(oldSystem), history, is(verdict.Degraded), lastRuns(oldSystem), says("rebooted during")},
		"and invents none":                          {probe, activate(appFails), history, lastRuns(newSystem), omits("rebooted during")},
		"after test, it was no reboot":              {tested, lastLook, is(verdict.Staged), noNotes},
		"the host reboots into the new system":      {deploy, restartsInto(newSystem), lastLook, is(verdict.Switched), says("rebooted at the end")},
		"it fails in a container":                   {func(w *world) { w.now.Container = "lxc" }, probe, activate(), finalize(exits("1")), because(cause.ContainerBoot)},
		"the loader fails after it wrote the entry": {probe, activate(), finalize(exits("1")), says("may be incomplete"), noteCount(1)},
		"it fails with the goal boot":               {goal(job.GoalBoot), probe, finalize(exits("1")), hostChanged(verdict.Maybe)},
		"the goal boot doesn't need the units":      {goal(job.GoalBoot), probe, finalize(systemdHangs), is(verdict.Staged), hostChanged(verdict.Maybe), shows("boots generation 5")},
		"no review will count a dead service":       {noSteps, leftBy(oldSystem, "drain"), probe, activate(), finalize(appFails), is(verdict.Degraded)},
		"a reboot would hide it from the review":    {withReboot, with(dump), probe, pass(dump), activate(), finalize(appFails), is(verdict.Degraded)},
		"a reboot undoes no push":                   {goal(job.GoalPush), probe, silence, is(verdict.Staged), restartsInto(oldSystem), lastLook, is(verdict.Staged), lastRuns(oldSystem), hostChanged(verdict.No)},
		"a test has changed nothing":                {goal(job.GoalTest), upToDate, probe, silence, is(verdict.Unchanged)},
		"silence hides no failure":                  {tested, over, then(record.SecretsKept{Foreign: true, Failure: denied}), silence, is(verdict.Degraded)},
		"a crash starts the new system":             {probe, activate(), finalize(restartsInto(newSystem)), is(verdict.Switched)},
		"it works in a container":                   {func(w *world) { w.now.Container = "lxc" }, deploy, because(0)},
		"a timer's unchanged job fails meanwhile": {probe, activate(), finalize(appFails, func(w *world) {
			w.now.Units = host.Units{{Name: app, Active: "failed", SameJobIn: []string{oldSystem}}}
		}), is(verdict.Switched), says("its timer started it")},
	}.run(t)
}

func TestOldGenerations(t *testing.T) {
	tidy := func(meanwhile ...move) move {
		return func(w *world) { w.do(in(job.Tidy, record.Tidied{Run: w.supervise(all(), meanwhile)})) }
	}
	pruned := func(surplus ...int) move {
		return func(w *world) { w.add(record.Pruned{Surplus: surplus, Host: w.now}) }
	}
	unread := then(record.Pruned{Surplus: []int{1}, Failure: cutOff})
	onlyCleanup := all(upToDate, func(w *world) {
		w.options.Deploy.Keep = new(1)
		w.now.Generations = []host.Generation{{Number: 1, System: otherSystem}, {Number: 4, System: oldSystem}, {Number: 5, System: newSystem}}
	}, probe, next(job.Tidy))
	removed := question("removed", func(w *world) string { return fmt.Sprint(w.result().RemovedGenerations) })
	situations{
		"they are deleted":                      {deploy, tidy(), pruned(1, 2), is(verdict.Switched), removed("[1 2]"), says("collected no garbage"), omits("could not"), omits("rebooted")},
		"one stays":                             {deploy, tidy(exits("1")), pruned(5), is(verdict.Switched), says("could not remove generation 5"), omits("collected")},
		"the result can't be read":              {deploy, tidy(), unread, is(verdict.Switched), removed("[]"), says("may be left")},
		"the loader loses the default":          {deploy, tidy(func(w *world) { w.now.BootEntry = oldSystem }), is(verdict.Unfinalized), says("up to the removal")},
		"contact is lost":                       {deploy, tidy(unseen(cutOff)), is(verdict.Unknown)},
		"they are deleted on an unchanged host": {onlyCleanup, tidy(func(w *world) { w.now.Generations = w.now.Generations[1:] }), pruned(1), is(verdict.Updated)},
		"they are probably deleted there":       {onlyCleanup, tidy(), unread, is(verdict.Updated)},
		"none is deleted there":                 {onlyCleanup, tidy(), pruned(5), is(verdict.Unchanged)},
		"somebody switches the host meanwhile":  {deploy, tidy(runs(otherSystem), boots(otherSystem)), is(verdict.Superseded), omits("up to the removal")},
		"a service dies meanwhile":              {deploy, tidy(appFails), pruned(1), is(verdict.Switched), says("failed after the boot entry")},
		"the host reboots meanwhile":            {deploy, tidy(restartsInto(newSystem)), pruned(1), says("rebooted at the end")},
		"the deletion fails unread":             {onlyCleanup, tidy(exits("1")), unread, is(verdict.Unchanged)},
		"a deletion changes the host":           {onlyCleanup, tidy(), pruned(2), hostChanged(verdict.Yes)},
		"there are none":                        {func(w *world) { w.options.Deploy.Keep = new(1) }, probe, in(job.Copy), activate(), finalize(), next(job.Done)},
		"a plan counts that as a change":        {onlyCleanup, then(record.Idle{}), is(verdict.Updated)},
		"somebody switches an unchanged host":   {onlyCleanup, tidy(runs(otherSystem)), is(verdict.Superseded)},
		"another switch has the lock":           {deploy, tidy(switchLocked, boots(otherSystem)), goesOn},
	}.run(t)
}

func aboutToReboot(w *world) { w.add(record.AboutToReboot{Host: w.now}) }

func TestReboots(t *testing.T) {
	rebooted := question("rebooted", func(w *world) bool { return w.result().Rebooted })
	ready := all(probe, finalize())
	unlock := func(w *world) { w.node.DuringReboot = []nodemap.Step{{Name: "unlock"}} }
	wrongKey := []steps.Taken{{Name: "unlock", State: steps.Failed, Saw: "no key"}}
	unlockIs := question("state of the step", func(w *world) steps.State { return w.result().Steps[0].State })
	unlocked := []steps.Taken{{Name: "unlock", Part: steps.DuringReboot, State: steps.Done, Changed: true}}
	situations{
		"all goes well": {ready, aboutToReboot, reboot(), look, is(verdict.Switched), rebooted(true), noNotes},
		"the host runs and boots the system, but with the same boot id": {deploy, is(verdict.NotRebooted), rebooted(false)},
		"the host refuses":                    {ready, then(record.NotRebooted{Refused: denied}), is(verdict.NotRebooted), says("permission denied")},
		"the host can't be read before":       {ready, then(record.NotRebooted{Unread: cutOff}), is(verdict.Unknown), says("the boot entry is made")},
		"it is this machine":                  {ready, then(record.NotRebooted{}), is(verdict.NotRebooted), because(cause.LocalReboot)},
		"somebody has changed the default":    {ready, boots(otherSystem), aboutToReboot, next(job.Done), is(verdict.Superseded), says("has since set it to boot")},
		"the host stays down":                 {ready, then(record.Down{Failure: cutOff}), is(verdict.Unknown), omits("power cycle"), says("broken pipe")},
		"Ctrl-C while it is down":             {ready, then(record.Down{Failure: ctrlC}), is(verdict.Unknown), because(cause.RebootInterrupted)},
		"it boots the old system":             {ready, reboot(restartsInto(oldSystem)), is(verdict.Rebooted), rejects(false)},
		"a service fails at boot":             {autoRollback, ready, reboot(appFails), rollsBack("nothing"), is(verdict.Degraded), hostChanged(verdict.Yes), rejects(true)},
		"that is accepted":                    {acceptDegraded, ready, reboot(appFails), is(verdict.Switched)},
		"the secrets can't be placed again":   {ready, comesUpWith(newSystem), then(record.Rebooted{Unplaced: denied}), is(verdict.Degraded), because(cause.SecretsAmiss)},
		"the disk can't be unlocked":          {unlock, ready, then(record.Down{Steps: wrongKey, Failure: cutOff}), says("no key")},
		"somebody unlocks it at the console":  {unlock, ready, reboot(), is(verdict.Switched), says("was back before")},
		"a check fails afterwards":            {with(health), ready, reboot(), fail(health, denied), is(verdict.Degraded), because(cause.StepFailed)},
		"the step unlocks it":                 {unlock, ready, restartsInto(newSystem), then(record.Down{Steps: unlocked}), look, is(verdict.Switched), unlockIs(steps.Done), noNotes},
		"it is back although the step failed": {unlock, ready, then(record.Down{Steps: wrongKey}), unlockIs(steps.Skipped)},
		"an activation snippet fails at boot": {ready, comesUpWith(newSystem, func(w *world) { w.now.BootLog.Snippets = []string{"users"} }),
			func(w *world) { w.now.BootLog = host.BootLog{} }, look, then(record.Rebooted{}), is(verdict.Degraded)},
		"the old system boots without secrets": {ready, comesUpWith(oldSystem), then(record.Rebooted{Unplaced: denied}), is(verdict.Rebooted)},
		"the boot doesn't finish":              {ready, restartsInto(newSystem), func(w *world) { w.add(record.Down{Failure: cutOff, Booting: &w.now}) }, is(verdict.Unknown), rebooted(true)},
		"the reboot repairs a service":         {with(migrate), probe, finalize(appFails), reboot(appWorks), shows("rebooted into generation 5"), pass(migrate), review, is(verdict.Switched), rejects(false)},
		"another deploy takes the steps":       {with(health), ready, reboot(), yield(health), rejects(false), blames(false)},
		"a check fails in a rollback":          {asRollback, with(health), ready, reboot(), fail(health, denied), is(verdict.Degraded)},
		"a stop rule keeps it from rebooting":  {ready, in(job.Reboot, record.Halted("a rule")), is(verdict.NotRebooted), hostChanged(verdict.Yes)},
		"the boot entry was left out too":      {probe, activate(), is(verdict.Unfinalized)},
		"the default can't be read before":     {ready, boots(""), aboutToReboot, goesOn},
		"somebody switches it afterwards":      {ready, reboot(), runs(otherSystem), look, is(verdict.Superseded)},
		"the advice reboots back":              {ready, func(w *world) { w.now.Generation = 6 }, reboot(appFails), history, says("--to 5 --reboot")},
		"a late reconnect is no second reboot": {ready, reboot(), lastLook, is(verdict.Switched), noNotes},
	}.run(t, withReboot)
}

func onTrial(w *world) {
	withReboot(w)
	w.now.Trial.Obstacle = host.NoObstacle
	w.node.Deploy.TrialBoot, w.now.Trial.Booted = new(nodemap.TrialAuto), oldSystem
}

func TestTrialBootOutcomes(t *testing.T) {
	prepare := func(meanwhile ...move) move {
		return func(w *world) {
			probe(w)
			w.add(record.FallbackSet{Run: w.supervise(boots(w.r.Plan().Trial.Fallback.System), meanwhile)})
		}
	}
	// The host was switched to generation 5, and has last booted generation 4.
	unbooted := func(w *world) {
		w.now.Booted, w.now.Trial.Booted = otherSystem, otherSystem
		w.now.Generations = slices.Insert(w.now.Generations, 0, host.Generation{Number: 4, System: otherSystem})
	}
	newLoader := func(w *world) {
		w.now.Trial.BootedLoader, w.now.Trial.WantedLoader = host.BootLoader{Kind: host.GRUB, Build: "1"}, host.BootLoader{Kind: host.GRUB, Build: "2"}
	}
	lastResort := func(meanwhile ...move) move {
		return func(w *world) { w.add(record.LastResortSet{Run: w.supervise(boots(otherSystem), meanwhile)}) }
	}
	replaces := func(system string) move { return func(w *world) { w.now.Trial.Replaced = system } }
	staysDown, returned, failed := then(record.Down{Failure: cutOff}), all(prepare(), comesUpWith(oldSystem)), then(record.TrialFailed{})
	degraded := verdict.Decision{Verdict: verdict.Degraded, Units: []string{app}}
	lockedOut := then(record.LoggedIn{Failure: denied})
	drainedAndReturned := all(with(drain), prepare(), pass(drain), comesUpWith(oldSystem))
	situations{
		"it passes": {prepare(), aboutToReboot, reboot(), then(record.TrialClaimed{}), finalize(replaces(oldSystem)), is(verdict.Switched), noNotes},
		"somebody sets another default meanwhile":    {prepare(), reboot(), finalize(replaces(otherSystem)), says("replaced that default")},
		"an earlier trial's timer can't be stopped":  {probe, then(record.TrialCleared{Failure: cutOff}), is(verdict.Unreachable)},
		"its entries can't be written":               {probe, then(record.TrialUnprepared{Failure: denied}), is(verdict.Unfinalized), because(cause.TrialUnprepared)},
		"the loader fails":                           {prepare(exits("1")), is(verdict.Unfinalized), because(cause.TrialUnprepared)},
		"the host crashes before it":                 {prepare(restartsInto(oldSystem)), is(verdict.Rebooted)},
		"its timer can't be stopped":                 {prepare(), reboot(), then(record.TrialClaimed{Failure: cutOff}), is(verdict.Unknown)},
		"the host hangs":                             {prepare(), staysDown, is(verdict.Unknown), because(cause.TrialUnanswered), says("generation 5, so a power cycle")},
		"it hangs with a new loader":                 {newLoader, prepare(), staysDown, because(cause.TrialLoaderUnanswered), says("has not seen that loader")},
		"it hangs with a fallback that never booted": {unbooted, prepare(), staysDown, because(cause.TrialFallbacksUnanswered), says("starts generation 5 next")},
		"the fallback is still starting":             {prepare(), func(w *world) { w.add(record.Down{Failure: cutOff, Booting: &w.now}) }, says("has left its trial")},
		"Ctrl-C while it is down":                    {prepare(), then(record.Down{Failure: ctrlC}), because(cause.TrialInterrupted)},
		"the host returns by itself":                 {returned, look, failed, is(verdict.RolledBack), because(cause.TrialFailed), says("back on generation 5"), omits(", but"), noNotes},
		"the loader ignores the entry":               {returned, then(record.TrialFailed{Boot: verdict.FailedBoot{IgnoredBy: host.GRUB}}), because(cause.TrialIgnored)},
		"it returns with a failed service":           {prepare(), comesUpWith(oldSystem, appFails), failed, is(verdict.RolledBack), says(app)},
		"it returns without its secrets":             {newPassword, returned, then(record.TrialFailed{Unplaced: denied}), says("not got its secrets"), omits("has the new secrets")},
		"it returns with the new secrets":            {newPassword, returned, failed, says("has the new secrets"), secrets(record.Leave)},
		"it returns and locks us out":                {returned, lockedOut, failed, is(verdict.NoLogin)},
		"it returns and is switched by somebody":     {prepare(), comesUpWith(oldSystem, runs(otherSystem)), failed, is(verdict.Rebooted)},
		"it goes on to the last resort":              {unbooted, prepare(), comesUpWith(otherSystem), lastResort(), failed, because(cause.TrialFallbackFailed), says("generation 5 failed too"), says("set the host to boot generation 4")},
		"which can't be made the default":            {unbooted, prepare(), comesUpWith(otherSystem), lastResort(exits("1")), failed, says("before the next reboot")},
		"a service fails":                            {prepare(), reboot(appFails), rollsBack("nothing"), is(verdict.Degraded)},
		"a service fails with autoRollback": {autoRollback, prepare(), reboot(appFails), rollsBack("by a reboot"),
			comesUpWith(oldSystem, appWorks), then(record.TrialFailed{Because: &degraded}), is(verdict.WentBack)},
		"a check fails":                         {with(health), prepare(), reboot(), fail(health, denied), rollsBack("by a reboot"), is(verdict.AfterFailed)},
		"a step locks us out":                   {prepare(), reboot(), lockedOut, rollsBack("by a reboot")},
		"the default has been made by then":     {prepare(), reboot(), finalize(), lockedOut, rollsBack("nothing")},
		"the host refuses to reboot back":       {prepare(), reboot(appFails), then(record.TrialAbandoned{Because: degraded, Refused: denied}), is(verdict.Degraded), says("could not reboot")},
		"it doesn't come back from that reboot": {prepare(), reboot(appFails), then(record.TrialAbandoned{Because: degraded, Failure: cutOff}), is(verdict.Unknown)},
		"the default had never run": {boots(otherSystem), func(w *world) {
			w.now.Generation, w.now.LinkOrder.Staged = 6, true
		}, returned, failed, says("set the host to boot generation 5")},
		"it returns, and its secrets don't work": {returned, then(record.Restarted{Failure: denied}), failed, is(verdict.RolledBack), says("but permission denied")},
		"it returns without its specialisation": {runs(otherSystem), func(w *world) { w.now.Specialisation = "gui" }, prepare(),
			comesUpWith(oldSystem, func(w *world) { w.now.Specialisation = "" }), failed, says("no longer runs its specialisation")},
		"it passes with a new loader":             {newLoader, prepare(), reboot(), shows("booted the new system on trial"), rollsBack("nothing"), look, finalize(), is(verdict.Switched), noNotes},
		"the host makes it the default itself":    {prepare(), reboot(), finalize(replaces(newSystem)), noNotes},
		"a service dies before it is the default": {prepare(), reboot(), finalize(appFails), is(verdict.Degraded), rejects(true)},
		"an earlier trial is cleaned up":          {probe, then(record.TrialCleared{}), says("cleaned up")},
		"Ctrl-C while its entries are written":    {newLoader, probe, then(record.TrialUnprepared{Failure: ctrlC}), is(verdict.Unfinalized), because(0), noNotes},
		"Ctrl-C before it is the default":         {prepare(), reboot(), in(job.LateFinalize, record.Interrupted{}), is(verdict.Unfinalized)},
		"contact is lost in the preparation":      {prepare(unseen(cutOff)), is(verdict.Unknown), says("did not begin")},
		"the host can't be read before it":        {probe, then(record.NotRebooted{Unread: cutOff}), is(verdict.Unknown), omits("boot entry is made")},
		"the host refuses to reboot":              {prepare(), then(record.NotRebooted{Refused: denied}), is(verdict.Unfinalized)},
		"a stop rule follows an activation":       {probe, activate(), in(job.Reboot, record.Halted("a rule")), is(verdict.Unfinalized), says("not rebooted")},
		"the new loader works, and the boot hangs": {newLoader, prepare(), restartsInto(newSystem), func(w *world) { w.add(record.Down{Failure: cutOff, Booting: &w.now}) },
			because(cause.TrialUnanswered), says("keeps the new system's boot loader")},
		"the failed boot has a journal":            {returned, then(record.TrialFailed{Boot: verdict.FailedBoot{Journal: true, OwnSwitch: true}}), because(cause.TrialFailedWithJournal), says("autoUpgrade"), omits("failed too")},
		"it boots a third system":                  {prepare(), comesUpWith(otherSystem, runs(oldSystem)), failed, is(verdict.Rebooted)},
		"a host that has returned is not rebooted": {returned, lockedOut, rollsBack("nothing")},
		"nor is one that has crashed since":        {prepare(), reboot(), restartsInto(oldSystem), look, lockedOut, rollsBack("nothing")},
		"nor one whose state is unknown":           {autoRollback, prepare(), reboot(systemdHangs), rollsBack("nothing"), hostChanged(verdict.Maybe)},
		"the reboot ends a lock-out":               {prepare(), reboot(), lockedOut, comesUpWith(oldSystem), then(record.TrialFailed{Because: &degraded}), is(verdict.WentBack)},
		"a failed service has changed the host":    {prepare(), reboot(appFails), hostChanged(verdict.Yes)},
		"a check fails in a rollback":              {asRollback, with(health), prepare(), reboot(), fail(health, denied), is(verdict.AfterFailed)},
		"it returns to its pool with its secrets":  {newPassword, drainedAndReturned, failed, cleanup(record.Revert)},
		"but not without them":                     {newPassword, drainedAndReturned, then(record.TrialFailed{Unplaced: denied}), cleanup(record.Leave)},
		"nor with --no-secrets":                    {newPassword, noSecrets, drainedAndReturned, failed, cleanup(record.Leave), omits("has the new secrets")},
		"unless they are on its disk":              {newPassword, onDisk, noSecrets, drainedAndReturned, failed, cleanup(record.Revert)},
		"it follows an activation":                 {probe, activate(), func(w *world) { w.add(record.FallbackSet{Run: w.supervise(all(), nil)}) }, goesOn},
		"it follows a test":                        {runs(newSystem), probe, aboutToReboot, goesOn},
		"the fallback has not activated yet":       {prepare(), runs(""), func(w *world) { w.add(record.Down{Failure: cutOff, Booting: &w.now}) }, says("has left its trial")},
		"the fallback switches to the new system":  {prepare(), comesUpWith(oldSystem, runs(newSystem)), lockedOut, rollsBack("nothing"), look, is(verdict.Superseded)},
	}.run(t, onTrial)
}

func TestDeployingASpecialisation(t *testing.T) {
	gui := func(w *world) {
		w.node.Deploy.Specialisation = new("gui")
		w.now.Specialisations = []host.Specialisation{{Name: "gui", System: otherSystem, Base: newSystem}}
	}
	specialise := func(meanwhile ...move) move {
		return func(w *world) {
			before := w.now
			w.do(in(job.Specialise, record.Activated{From: before, Run: w.supervise(runs(otherSystem), meanwhile)}))
		}
	}
	rebooted := all(withReboot, probe, finalize(), aboutToReboot, reboot(), look)
	start := func(meanwhile ...move) move { return activate(runs(otherSystem), all(meanwhile...)) }
	inPlace := all(runs(otherSystem), boots(newSystem))
	toplevel := question("toplevel", func(w *world) string { return w.result().Toplevel })
	situations{
		"by a switch":                    {probe, activate(runs(otherSystem)), look, finalize(), is(verdict.Switched)},
		"a crash starts its base":        {probe, activate(runs(otherSystem)), finalize(restartsInto(newSystem)), is(verdict.Rebooted)},
		"by a reboot":                    {rebooted, specialise(), look, is(verdict.Switched)},
		"its activation was left out":    {rebooted, is(verdict.Superseded)},
		"somebody switches to its base":  {probe, activate(runs(otherSystem)), finalize(), runs(newSystem), aboutToReboot, is(verdict.Superseded)},
		"it fails after the reboot":      {rebooted, specialise(appFails), is(verdict.Degraded), says("which it still boots"), remembers(otherSystem + otherSystem)},
		"it is locked after the reboot":  {rebooted, specialise(switchLocked, runs(newSystem)), is(verdict.ActivationFailed), remembers(newSystem + otherSystem)},
		"a stop rule comes before it":    {rebooted, in(job.Specialise, record.Halted("a rule")), is(verdict.Degraded), says("runs the base system")},
		"before a reboot":                {withReboot, probe, activate(runs(otherSystem)), shows(`activated the specialisation "gui"; a reboot starts the base system`), look, finalize(), reboot(), specialise(), is(verdict.Switched)},
		"it fails in a trial boot":       {onTrial, probe, reboot(), specialise(appFails), says("on trial")},
		"the advice returns to the base": {probe, activate(runs(otherSystem), appFails), history, says("--to 5 --no-specialisation")},
		"or to the earlier specialisation": {func(w *world) {
			w.now.Running = oldSystem + "-gui"
			w.now.Specialisations = append(w.now.Specialisations, host.Specialisation{Name: "gui", System: w.now.Running, Base: oldSystem})
		}, probe, activate(runs(otherSystem), appFails), func(w *world) {
			w.now.Unproven = &host.Activation{Before: oldSystem + "-gui", Systems: []string{otherSystem}}
		}, history, says("--specialisation=gui")},
		"with steps": {with(migrate), probe, start(), pass(migrate), review, finalize(), cleanup(record.Forget), toplevel(newSystem),
			question("system of the step", func(w *world) string { return w.r.Steps().AsNoted("migrate", "ours").System })(newSystem)},
		"it locks us out for good":          {probe, start(loginFails(denied), timerEnds("ended", otherSystem)), is(verdict.NoLogin), means("runs the new system")},
		"only the login's answer was lost":  {probe, start(loginFails(denied), timerEnds("confirmed", otherSystem)), goesOn},
		"a second look finds it":            {noTimer, probe, start(loginFails(denied), func(w *world) { w.activation.Look = new(w.now) }), is(verdict.NoLogin)},
		"a service dies with the entry":     {probe, start(), finalize(appFails), remembers(otherSystem + oldSystem), means("reboot starts the new system")},
		"it fails a check, unlike its base": {upToDate, with(health), probe, start(), fail(health, denied), remembers(otherSystem + newSystem), blames(false)},
		"a retry fails too":                 {runs(otherSystem), probe, start(appFails), blames(false), advises(true)},
		"a late reboot ends it":             {probe, start(), finalize(), restartsInto(newSystem), lastLook, is(verdict.Rebooted)},
		"it rejects a new secret": {inPlace, newPassword, place(nil), appFails, restart, then(record.SecretsRejected{}), history, says("deploy-ssh generations"), newPassword, appWorks, restore, is(verdict.WentBack),
			afterwards("line for the host's history", func(r *record.Record) host.ChangePurpose { return r.Outcome().Kept() })(host.ForFailure)},
		"a failed retry undoes nothing": {runs(otherSystem), with(drain), leftBy(newSystem, "drain"), newPassword, func(w *world) { w.now.SecretsOpen = true }, place(nil), fail(drain, denied), secrets(record.Leave), cleanup(record.Leave)},
		"autoRollback leaves its trial": {onTrial, autoRollback, probe, reboot(), look, specialise(appFails), rollsBack("by a reboot")},
	}.run(t, gui)
}
