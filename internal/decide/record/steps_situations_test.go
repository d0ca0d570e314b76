package record_test

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	script  = nodemap.Command{Script: "true"}
	drain   = steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "drain", Run: script, Undo: nodemap.Command{Script: "pool add"}, Place: nodemap.Place{On: "deployer"}}}
	notify  = steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "notify", Run: script, Place: nodemap.Place{On: "deployer"}}}
	dump    = steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "dump", Run: script}}
	fetch   = steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "fetch", Get: &nodemap.Get{Path: "/var/dump"}}}
	migrate = steps.Acted{Part: steps.After, Step: nodemap.Step{Name: "migrate", Run: script}}
	health  = steps.Acted{Part: steps.After, Step: nodemap.Step{Name: "health", Check: &nodemap.Check{Port: 80}, GoBack: true}}

	cleanup = afterwards("cleanup of steps", func(r *record.Record) record.Cleanup { return r.Steps().Cleanup() })
)

func with(list ...steps.Acted) move {
	return func(w *world) {
		for _, step := range list {
			if step.Part == steps.Before {
				w.node.Before = append(w.node.Before, step.Step)
			} else {
				w.node.After = append(w.node.After, step.Step)
			}
		}
	}
}

func pass(step steps.Acted) move { return fail(step, nil) }

func fail(step steps.Acted, why *cause.Failure) move {
	return func(w *world) {
		taken := steps.Taken{Name: step.Name, Part: step.Part, State: steps.Done, Changed: step.Acts()}
		if why != nil {
			taken.State = steps.Failed
		} else if !step.Acts() {
			taken.State = steps.Holds
		}
		phase := map[steps.Part]job.Phase{steps.Before: job.Before, steps.After: job.After}[step.Part]
		watch, _ := w.r.Steps().NewWatch(step.Part, w.now, time.Unix(2, 0))
		w.do(in(phase, watch, record.Stepped{Taken: taken, Failure: why}))
	}
}

// yield is a step that doesn't begin, because another deploy has the host.
func yield(step steps.Acted) move {
	return then(record.Stepped{Taken: steps.Taken{Name: step.Name, Part: step.Part, State: steps.Failed}, Failure: denied, Yielded: true})
}

// omit is a step that doesn't act, because of its guard or its check.
func omit(step steps.Acted, state steps.State) move {
	return then(record.Stepped{Taken: steps.Taken{Name: step.Name, Part: step.Part, State: state}})
}

func leftBy(system, name string) move {
	return func(w *world) { w.now.OpenSteps = []host.OpenStep{{Name: name, Run: "earlier", System: system}} }
}

func review(w *world) { w.do(in(job.Review), look, then(record.Reviewed{})) }

func TestStepsAfterTheActivation(t *testing.T) {
	activated := all(probe, activate())
	migrated := all(with(migrate), activated, pass(migrate))
	needsLogin := question("a test login is needed", func(w *world) bool { return w.r.Steps().MayLockOut() })
	temporary := question("the check may fail by now", func(w *world) bool { return w.r.Steps().MayBeTemporary(health.Step) })
	always := func(w *world) { w.node.After[0].Always = true }
	states := question("steps in the result", func(w *world) (list string) {
		for _, step := range w.result().Steps {
			list += string(step.State) + ";"
		}
		return list
	})
	situations{
		"a migration succeeds":                  {migrated, shows("migrate: done"), needsLogin(true), review, finalize(), is(verdict.Switched), cleanup(record.Forget), then(record.StepsForgotten{}), noNotes},
		"a check passes":                        {with(health), activated, pass(health), shows("health: check passed"), needsLogin(false), review, finalize(), is(verdict.Switched), cleanup(record.Leave)},
		"the activation's login covers a dump":  {with(dump), probe, pass(dump), needsLogin(true), activate(), needsLogin(false)},
		"a step on the deployer needs no login": {with(drain), probe, pass(drain), needsLogin(false)},
		"a step was left out":                   {with(migrate), deploy, is(verdict.AfterFailed), rejects(true)},
		"the review was left out":               {migrated, finalize(), is(verdict.Unknown), cleanup(record.Leave)},
		"also after a mere check":               {with(health), activated, pass(health), finalize(), is(verdict.Unknown)},
		"a migration fails":                     {autoRollback, with(migrate), activated, fail(migrate, denied), rollsBack("nothing"), is(verdict.AfterFailed), blames(true), advises(true), cleanup(record.Leave), omits("had this system before")},
		"it breaks a service": {migrated, appFails, review, is(verdict.Degraded), because(cause.HarmfulSteps), omits("boots this system"), noNotes, rejects(false),
			cleanup(record.Leave), then(record.StepsLeft{}), says("count as unfinished")},
		"that is accepted":                            {acceptDegraded, migrated, appFails, review, finalize(), is(verdict.Switched)},
		"it repairs a service":                        {appFails, migrated, appWorks, review, finalize(), is(verdict.Switched), says("no longer failing")},
		"an old failure is not its fault":             {appFails, migrated, review, finalize(), is(verdict.Switched)},
		"the host reboots meanwhile":                  {migrated, restartsInto(newSystem), review, is(verdict.Degraded), because(cause.LostWork)},
		"contact is lost in the review":               {migrated, then(record.Reviewed{Failure: cutOff}), is(verdict.Unknown), says("broken pipe")},
		"a service dies during a check":               {with(health), activated, pass(health), appFails, review, is(verdict.Degraded), rejects(true)},
		"a check with autoRollback fails":             {with(health), activated, fail(health, denied), rollsBack(oldSystem), rollBack(), is(verdict.WentBack), because(cause.StepSentBack), rejects(false), omits("had this system before")},
		"a failed check offers the services' output":  {with(health), activated, fail(health, denied), says("_TRANSPORT=stdout")},
		"also after its rollback":                     {with(health), activated, fail(health, denied), rollBack(), says("_TRANSPORT=stdout")},
		"an interrupted check doesn't":                {with(health), activated, fail(health, ctrlC), omits("_TRANSPORT")},
		"nor does one that never ran":                 {with(health), activated, yield(health), omits("_TRANSPORT")},
		"nor one that passed":                         {with(health), activated, pass(health), omits("_TRANSPORT")},
		"nor a failed migration":                      {with(migrate), activated, fail(migrate, denied), omits("_TRANSPORT")},
		"Ctrl-C during that check":                    {with(health), activated, fail(health, ctrlC), rollsBack("nothing"), blames(false), rejects(false)},
		"it fails after test":                         {goal(job.GoalTest), with(health), activated, fail(health, denied), rejects(true)},
		"it fails on an unchanged host":               {upToDate, with(health), probe, fail(health, denied), rollsBack("nothing"), hostChanged(verdict.No), says("had this system before")},
		"it fails after a rollback":                   {asRollback, with(health), deploy, fail(health, denied), is(verdict.AfterFailed), because(cause.StepAfterRollback), advises(false)},
		"a service dies with a rollback's boot entry": {asRollback, with(dump), probe, pass(dump), activate(), finalize(appFails), goesOn, appWorks, review, is(verdict.Degraded), because(cause.HarmfulSteps)},
		"a check between two steps on the host":       {with(dump, health, migrate), probe, pass(dump), activate(), pass(health), temporary(false), pass(migrate), temporary(true)},
		"a check of a drained host":                   {with(drain, health, migrate), probe, pass(drain), activate(), pass(health), pass(migrate), temporary(false)},
		"a migration is not needed":                   {with(migrate), activated, omit(migrate, steps.Holds), shows("migrate: check passed, nothing to do")},
		"it runs on an unchanged host":                {upToDate, with(migrate), always, probe, pass(migrate), review, is(verdict.Updated)},
		"it fails there":                              {upToDate, with(migrate), always, probe, fail(migrate, denied), hostChanged(verdict.Yes), omits("had this system before"), says("permission denied"), then(record.StepsLeft{}), says("unfinished steps")},
		"it breaks a service there":                   {upToDate, with(migrate), always, probe, pass(migrate), appFails, review, says("boots this system")},
		"a check there needs no review":               {upToDate, with(health), always, probe, pass(health), is(verdict.Unchanged)},
		"nor in a second test":                        {goal(job.GoalTest), upToDate, with(health), always, probe, pass(health), is(verdict.Unchanged)},
		"a check fails when it is repeated":           {with(health), activated, pass(health), fail(health, denied), states("failed;")},
		"Ctrl-C in a migration":                       {with(migrate), activated, fail(migrate, ctrlC), is(verdict.AfterFailed), says("interrupted at")},
		"Ctrl-C in the review":                        {migrated, then(record.Reviewed{Failure: ctrlC}), is(verdict.Unknown), says("interrupted before"), then(record.StepsLeft{}), says("unfinished steps")},
		"another deploy takes over the check":         {with(health), activated, yield(health), rollsBack("nothing"), is(verdict.AfterFailed)},
		"a download changes nothing":                  {with(fetch), probe, pass(fetch), needsLogin(false), in(job.Switch, record.Interrupted{}), hostChanged(verdict.No), cleanup(record.Leave)},
		"a dump breaks a service before the switch":   {with(dump, migrate), probe, pass(dump), appFails, activate(), pass(migrate), review, is(verdict.Degraded)},
		"a repaired service breaks again":             {appFails, with(dump, migrate), probe, pass(dump), activate(appWorks), pass(migrate), appFails, review, is(verdict.Degraded)},
		"an unchanged host has rebooted unseen":       {upToDate, with(migrate), always, probe, restartsInto(newSystem), pass(migrate), review, because(cause.LostWork)},
		"--no-steps leaves earlier ones unfinished":   {noSteps, with(drain), leftBy(oldSystem, "drain"), deploy, is(verdict.Switched), cleanup(record.Leave), then(record.StepsLeft{}), says("a deploy without --no-steps")},
		"the host can't forget them":                  {migrated, review, finalize(), over, then(record.StepsForgotten{Failure: cutOff}), is(verdict.Switched), says("still lists")},
		"a download sets nothing up for a check":      {with(fetch, health, migrate), probe, pass(fetch), activate(), pass(health), pass(migrate), temporary(false)},
		"an earlier deploy's dump may have":           {with(dump, health, migrate), leftBy(newSystem, "dump"), activated, pass(health), omit(migrate, steps.Holds), temporary(false), pass(migrate), temporary(true)},
		"a download takes time, too":                  {with(fetch), probe, pass(fetch), activate(), finalize(), is(verdict.Unknown)},
		"a step that passed its check is cut off":     {with(migrate), activated, then(record.Stepped{Taken: steps.Taken{Name: "migrate", Part: steps.After, State: steps.Holds}, Failure: cutOff}), is(verdict.Unknown)},
		"an earlier deploy has run the later step":    {with(dump, health, migrate), leftBy(newSystem, "migrate"), probe, pass(dump), activate(), pass(health), omit(migrate, steps.Holds), temporary(true)},
		"a killed step is no failed build":            {with(migrate), activated, fail(migrate, &cause.Failure{Text: message.Of("\nerror: nix-store was killed by signal 9")}), because(0)},
	}.run(t)
}

func TestUndoingSteps(t *testing.T) {
	drained := all(probe, pass(drain))
	undo := func(why *cause.Failure) move {
		return all(cleanup(record.Revert), then(record.Undone{Step: drain.Step, Failure: why}, record.StepsReverted{}))
	}
	left := all(cleanup(record.Leave), then(record.StepsLeft{}))
	unfinished := afterwards("steps stay unfinished", func(r *record.Record) bool { return r.Steps().LeftOpen() })
	undoes := afterwards("steps to undo", func(r *record.Record) (names string) {
		due, _ := r.Steps().Undo()
		for _, step := range due {
			names += step.Name
		}
		return names
	})
	repeats := afterwards("the next deploy repeats the step", func(r *record.Record) bool {
		_, stay := r.Steps().Undo()
		return stay[0].Part == host.Again
	})
	stopped := afterwards("services that are down", func(r *record.Record) string { return strings.Join(r.Steps().Back().Unstarted, " ") })
	noted := question("the deploy that the host notes", func(w *world) string { return w.r.Steps().AsNoted("drain", "ours").Run })
	interrupted := in(job.Switch, record.Interrupted{})
	finished := all(review, finalize(), cleanup(record.Forget), then(record.StepsForgotten{}))
	guarded := func(w *world) { w.node.Before[0].When = &nodemap.Check{Place: nodemap.Place{On: "deployer"}} }
	banner := steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "banner", Put: &nodemap.Put{Path: "/etc/motd"}}}
	unhealthy := afterwards("too unhealthy for its pool", func(r *record.Record) bool { return r.Steps().Back().Unhealthy() != "" })
	rolledBack := all(activate(appFails), rollBack(appWorks))
	halfSwitched := activate(exits("1"), runs(oldSystem), func(w *world) { w.now.Lists = []string{"start-list"} })
	situations{
		"Ctrl-C after the drain": {drained, interrupted, hostChanged(verdict.Maybe), omits("not changed"), unfinished(true),
			undo(nil), is(verdict.NotStarted), hostChanged(verdict.No), says(`undone: "drain"`), omits("not undone"), omits("unfinished"), unfinished(false)},
		"the undo fails":                                {drained, interrupted, undo(denied), is(verdict.BeforeFailed), says("NOT UNDONE"), says("on the deployer: export DEPLOY_NODE=web; pool add"), unfinished(true)},
		"a dump fails, and has no undo":                 {with(dump), drained, fail(dump, denied), is(verdict.BeforeFailed), because(0), undoes("drain"), undo(nil), hostChanged(verdict.Maybe)},
		"a notification changes no host":                {with(notify), probe, fail(notify, ctrlC), is(verdict.NotStarted), hostChanged(verdict.No)},
		"a step blocks a rollback":                      {asRollback, probe, fail(drain, denied), because(cause.StepBlocksRollback)},
		"a broken host stays drained":                   {with(migrate), drained, activate(appFails), left, says(`unfinished steps: "drain"; the next deploy`), omits("stopped before"), omits("pool add")},
		"so does a silent one":                          {drained, activate(unseen(cutOff)), left, omits("pool add")},
		"so does a half-switched one":                   {drained, halfSwitched, left, says("services may be down"), says("pool add")},
		"a rolled-back host returns to its pool":        {drained, activate(appFails), rollBack(appWorks), undo(nil), is(verdict.WentBack)},
		"another deploy has the steps now":              {drained, then(record.Stepped{Taken: steps.Taken{Name: "dump", Part: steps.Before}, Failure: denied, Yielded: true}), is(verdict.Locked), left},
		"the running system was never found healthy":    {leftBy(oldSystem, "drain"), probe, noted("earlier"), pass(drain), noted("ours"), interrupted, undoes(""), repeats(true)},
		"the drain was for a system that never ran":     {leftBy(otherSystem, "drain"), drained, interrupted, undoes("drain")},
		"a failed copy undoes no earlier steps":         {leftBy(otherSystem, "drain"), probe, then(record.Copied{Failure: cutOff}), left, says("pool add")},
		"no undo is offered on the system of its step":  {leftBy(oldSystem, "drain"), probe, then(record.Copied{Failure: cutOff}), left, says("unfinished"), omits("pool add")},
		"a service has failed since the earlier deploy": {leftBy(oldSystem, "drain"), appFails, drained, activate(), review, is(verdict.Degraded), says("since then counts")},
		"later steps might repair the host":             {with(migrate), leftBy(oldSystem, "drain"), drained, activate(appFails), left, says("stopped before its after steps")},
		"the next deploy finishes them":                 {leftBy(oldSystem, "drain"), drained, activate(), finished, noNotes, unfinished(false)},
		"the map has lost an unfinished step":           {leftBy(oldSystem, "pause"), drained, activate(), finished, says(`left behind: "pause"`)},
		"a guard skips the step that would finish them": {with(migrate), leftBy(oldSystem, "drain"), drained, activate(),
			then(record.Stepped{Taken: steps.Taken{Name: "migrate", Part: steps.After, State: steps.Skipped}}), finished, says(`began "drain", and this one skipped "migrate"`)},
		"this deploy never reached that step": {leftBy(oldSystem, "drain"), probe, interrupted, repeats(false)},
		"a service doesn't start with its old secret": {newPassword, place(nil), pass(drain), interrupted, over,
			then(record.SecretsRestored{Restart: &verdict.Renewed{Restarted: []verdict.Restarted{{Name: app, After: "inactive"}}}}), stopped(app)},
		"the host can't forget the undone step":          {drained, interrupted, over, then(record.StepsReverted{Failure: cutOff}), says("still lists"), omits("undone:")},
		"the steps are those of the deploy that runs us": {nested, leftBy(oldSystem, "drain"), probe, left, omits("by hand")},
		"an undo runs as another user":                   {func(w *world) { w.node.Before[0].Place = nodemap.Place{As: "app"} }, with(migrate), drained, halfSwitched, left, says("on the host as app: ")},
		"the last step is undone first":                  {with(banner), drained, pass(banner), interrupted, undoes("bannerdrain"), then(record.Undone{Step: banner.Step, Failure: denied}, record.StepsReverted{}), says("/etc/motd")},
		"only the host says that a guarded one ran":      {guarded, leftBy(otherSystem, "drain"), probe, interrupted, undoes(""), left, says("if you know that")},
		"a rollback undoes the first try's drain":        {runs(newSystem), leftBy(newSystem, "drain"), probe, rolledBack, unfinished(true), undo(nil), shows("drain: undone"), unfinished(false)},
		"a failed retry leaves the host drained":         {runs(newSystem), leftBy(newSystem, "drain"), probe, fail(drain, denied), left},
		"a first try on that system doesn't":             {upToDate, func(w *world) { w.node.Before[0].Always = true }, probe, fail(drain, denied), cleanup(record.Revert)},
		"a failed undo keeps the first failure":          {drained, rolledBack, undo(denied), is(verdict.WentBack), says("NOT UNDONE")},
		"a nested deploy undoes its own steps":           {nested, drained, interrupted, cleanup(record.Revert)},
		"it doesn't finish those of its parent":          {nested, upToDate, with(health), leftBy(newSystem, "drain"), probe, pass(health), review, left},
		"a retry does":                                   {upToDate, with(health), leftBy(newSystem, "drain"), probe, pass(health), finished},
		"it names its own unfinished ones":               {nested, with(migrate), drained, halfSwitched, left, says("by hand"), omits("if you know")},
		"a crash after the review":                       {drained, activate(), review, finalize(restartsInto(oldSystem)), cleanup(record.Revert)},
		"nothing was begun":                              {probe, interrupted, left, unfinished(false), noNotes},
		"a service with a secret stays down":             {newPassword, drained, activate(appFails), rollBack(), unhealthy(true)},
		"that service is ignored":                        {ignoringApp, newPassword, drained, activate(exits("2")), rollBack(appFails), unhealthy(false)},
		"an unhealthy host is kept out of its pool": {leftBy(newSystem, "drain"), probe, rolledBack, over,
			then(record.StepsReverted{Stay: []host.OpenStep{{Name: "drain"}}, Held: 1, Why: "app is down"}), says("because app is down"), says(`unfinished steps: "drain"`), unfinished(true)},
		"a step that the map has lost can't be undone": {leftBy(otherSystem, "pause"), drained, interrupted, undo(nil), says(`left behind: "pause"`)},
		"a specialisation of the unchecked system runs": {runs(otherSystem), func(w *world) {
			w.now.Specialisations = []host.Specialisation{{Name: "gui", System: otherSystem, Base: oldSystem}}
		}, leftBy(oldSystem, "drain"), drained, interrupted, undoes("")},
		"the host was drained already":               {leftBy(oldSystem, "drain"), probe, omit(drain, steps.Holds), noted("earlier"), interrupted, repeats(false)},
		"a guard skips a step in a first try":        {with(migrate), drained, activate(), omit(migrate, steps.Skipped), finished, noNotes},
		"it skips one before the unfinished step":    {with(dump), leftBy(oldSystem, "dump"), probe, omit(drain, steps.Skipped), pass(dump), activate(), finished, noNotes},
		"it skips one after that":                    {with(dump), leftBy(oldSystem, "drain"), drained, omit(dump, steps.Skipped), activate(), finished, says(`skipped "dump"`)},
		"a failed script can't be repaired by steps": {with(migrate), leftBy(oldSystem, "drain"), drained, activate(exits("2")), left, omits("stopped before"), omits(`"drain", "drain"`)},
		"an undo has several lines and an input": {func(w *world) {
			w.node.Before[0].Undo.Script, w.node.Before[0].Stdin = "a\nb", nodemap.Text{{Text: "x"}}
		},
			with(dump), drained, pass(dump), halfSwitched, left, says("sh -e -c"), says("stdin")},
		"no later step could repair the host":        {leftBy(oldSystem, "drain"), drained, activate(appFails), left, omits("stopped before")},
		"a retry skips the step that undrains":       {upToDate, with(health, migrate), leftBy(newSystem, "drain"), probe, pass(health), omit(migrate, steps.Skipped), finished, says(`skipped "migrate"`)},
		"a failure without a reading undoes nothing": {drained, in(job.Finalize, record.Interrupted{}), left},
	}.run(t, with(drain))
}
