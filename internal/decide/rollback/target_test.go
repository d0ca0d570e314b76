package rollback

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestTheTargetOfANamedNode(t *testing.T) {
	keepsRestored := question("keeps what is restored", func(w *world) bool { return w.plan().KeepsRestored() })
	probed := func(examined string, isComplete bool) func(string) move {
		return question("refusal", func(w *world) string {
			end := w.plan().SystemRefusal(examined, isComplete)
			return string(end.Verdict) + ": " + end.Reason.Whole()
		})
	}
	staged := all(runs(3), func(w *world) { w.host.Booted, w.host.LinkOrder.Staged = system(3), true })
	twoMore := all(runs(6), boots(6), func(w *world) {
		w.host.Booted = system(6)
		w.host.Generations = append(w.host.Generations, host.Generation{Number: 5, System: system(5)}, host.Generation{Number: 6, System: system(6)})
	})
	retried := func(w *world) { w.request.Retried = map[string]int{"web": 2, "db": 1} }
	situations{
		"without records": {goesTo(3), notes("the host has no record of what ran before, so generation 3 was chosen by its number"), offers("[]"), keepsRestored(false)},
		"what ran before": {recorded("last", 1, 4, ""), goesTo(1), notes(""), targets("generation 1 (system1)")},
		"a preview":       {recorded("last", 1, 4, ""), func(w *world) { w.effect.IsDryRun = true }, notes("the target is generation 1 (system1)")},

		"the previous one has failed":   {failed(1, 3), goesTo(2), says("skips generation 3, which failed"), omits("generation 1"), offers("[]")},
		"many have failed":              {twoMore, failed(2, 3, 4, 5), goesTo(1), says("generation 3"), omits("generation 2")},
		"the present one has failed":    {recorded("last", 3, 4, ""), failed(4), goesTo(3), notes("")},
		"the one before is deleted":     {recorded("a", 1, 2, ""), recorded("b", 2, 3, ""), recorded("c", 3, 4, ""), deleted(3), goesTo(2), says("has been deleted")},
		"the default has never run":     {staged, goesTo(3), says("boot default again"), func(w *world) { w.effect.MakesBootEntry = false }, says("only the goals switch and boot")},
		"the guard has undone a deploy": {undoneByGuard, goesTo(4), keepsRestored(true), says("has already returned")},
		"a rotation has failed": {func(w *world) { w.host.OldSecrets = system(4) }, goesTo(4), says("kept running generation 4"),
			func(w *world) { w.effect.RestoresSecrets = true }, omits("only secrets"),
			func(w *world) { w.effect.KeepsSystem = true }, notes("the last deploy changed only secrets, so the rollback keeps the system")},

		"a named generation":       {to(2), goesTo(2), notes("")},
		"one that has failed":      {failed(3), to(3), goesTo(3), notes("warning: generation 3 failed when it was deployed")},
		"a retry keeps its target": {retried, goesTo(2), to(1), goesTo(1)},

		"a named one is deleted":             {failed(3), to(9), refused(cause.NoGeneration, "the host has no generation 9"), offers("[]"), targets("")},
		"it has only one":                    {runs(1), boots(1), refused(cause.NoGeneration, "no earlier generation"), offers("[]")},
		"all have failed":                    {twoMore, failed(1, 2, 3, 4, 5, 6), refused(cause.NoGeneration, "; generation 5 failed"), offers("[5 4 3]")},
		"an older one was activated by hand": {runs(2), refused(cause.NoGeneration, "than its default, 4, and"), offers("[4 2]")},
		"its link leads out of the store":    {func(w *world) { w.host.Generations[2].System = "/tmp/system" }, refused(cause.NoGeneration, "generation 3 of the host")},
		"the generations change meanwhile":   {probed(system(2), true)("locked: the host's generations changed while deploy-ssh was reading them")},
		"the store has lost it": {
			probed(system(3), false)("refused: generation 3 (" + system(3) + ") is incomplete in the host's store, or the store did not answer"),
		},
	}.run(t)
}

func TestTheTargetOfANamedProfile(t *testing.T) {
	refusesGoal := question("refuses another goal", func(w *world) bool { return w.plan().SelectionRefusal(false) != nil })
	differsFrom := func(pkg string) func(bool) move {
		return question("has another target", func(w *world) bool { return w.plan().HasOtherTarget("tools", pkg) })
	}
	situations{
		"the previous generation":            {ends(""), targets("generation 1 of the profile tools"), says("the profile tools has no record"), refusesGoal(true)},
		"a saved plan":                       {differsFrom(system(11))(false), differsFrom(system(10))(true)},
		"the plan's profile has dropped out": {func(w *world) { w.host.Profiles[0].Name = "home" }, differsFrom(system(11))(true)},
		"a named one":                        {to(2), targets("generation 2 of the profile tools")},
		"there is none":                      {newTools, refused(cause.NoGeneration, "the profile tools has no earlier generation")},
		"it can't be read":                   {unreadableTools, refused(cause.UnfitProfile, "the profile tools can't be read: no such user")},
		"there are two":                      {profile("home"), refused(cause.WhichProfile, "--on web.tools")},
	}.run(t, profile("tools"), noSystem)
	situations{"a system takes any goal": {refusesGoal(false)}}.run(t)
}

func TestTheTargetOfARun(t *testing.T) {
	report := func(part string, reported verdict.Reported) move {
		return func(w *world) { w.request.Undo["web"].Parts[part] = reported }
	}
	toolsCameFrom := func(before host.Snapshot) move {
		return report("tools", verdict.Reported{System: system(12), From: before, To: host.Snapshot{Running: system(12)}})
	}
	deployed := recorded("morning", 1, 3, "")
	keepsSystem := func(w *world) { w.effect.KeepsSystem = true }
	rotated := func(w *world) { w.effect.IrreversibleSecrets = []string{"password"} }
	specialisation := question("specialisation", func(w *world) string {
		if name := w.plan().Specialisation(); name != nil {
			return *name
		}
		return "as it runs"
	})
	reportedGUIOf := func(n int) move {
		return all(report(nodemap.SystemProfile, verdict.Reported{ID: "morning", System: system(3), From: onGeneration(n)}), func(w *world) {
			past := w.request.Undo["web"]
			past.Specialisation = new("gui")
			w.request.Undo["web"] = past
		})
	}
	recordedKiosk := func(w *world) {
		w.host.Changes[0].Run, w.host.Changes[0].Specialisation = &host.RunRecord{ID: "morning"}, "kiosk"
	}
	situations{
		"the host has what the run left": {deployed, goesTo(1), notes(""), specialisation("as it runs")},
		"--to doesn't count":             {deployed, to(2), goesTo(1)},
		"it has been undone already": {deployed, recorded("noon", 3, 1, host.ForRollback), keepsSystem, says("already has the system"),
			func(w *world) { w.effect.PlacesSecrets = true }, notes("")},
		"the run never reached it":     {ends(verdict.Unchanged), notes("that run has left no system or profile on this host")},
		"it isn't in the report":       {deployed, func(w *world) { delete(w.request.Undo, "web") }, ends(verdict.Unchanged), specialisation("as it runs")},
		"the run has replaced secrets": {deployed, rotated, says("bring them back: password;"), func(w *world) { w.effect.RestoresSecrets = true }, notes("")},

		"a colleague has deployed since":       {deployed, recorded("noon", 3, 4, ""), refused(cause.NotUndone, "since that run, and now has system4"), offers("[3]"), targets("")},
		"it is further back already":           {recorded("morning", 3, 4, ""), recorded("noon", 4, 2, host.ForRollback), because(cause.NotUndone), offers("[]")},
		"a plain rollback has the same target": {recorded("morning", 2, 3, ""), recorded("noon", 3, 2, host.ForRollback), recorded("evening", 2, 4, ""), offers("[2]")},
		"the earlier generation is deleted":    {deployed, deleted(1), refused(cause.NotUndone, "(system1) is not among its generations"), offers("[]")},
		"nothing shows the earlier system":     {runs(3), boots(3), refused(cause.NotUndone, "that run was cut off")},

		"it has updated a profile too":  {deployed, profile("tools"), toolsCameFrom(onGeneration(11)), targets("generation 1 (system1), generation 1 of the profile tools")},
		"it has updated only a profile": {profile("tools"), toolsCameFrom(onGeneration(11)), ends("")},
		"it has left the profile alone": {deployed, profile("tools"), targets("generation 1 (system1)"), notes("")},
		"it has installed the profile":  {deployed, profile("tools"), toolsCameFrom(host.Snapshot{}), goesTo(1), notes("the profile tools had no generation before that run, so it stays")},
		"that was all that it did":      {profile("tools"), noSystem, toolsCameFrom(host.Snapshot{}), refused(cause.NotUndone, "had no generation before")},
		"the profile can't be read":     {deployed, profile("tools"), unreadableTools, because(cause.UnfitProfile)},
		"the map has lost the profile":  {deployed, toolsCameFrom(onGeneration(11)), notes("that run also deployed the profile tools, which stays because the map no longer has it")},
		"the profile's obstacle is what the plan is about": {deployed, profile("tools"), toolsCameFrom(onGeneration(10)),
			question("main profile", func(w *world) string { return w.plan().Main().Profile })("tools")},

		"the report has a specialisation": {deployed, reportedGUIOf(1), specialisation("gui")},
		"of another system":               {deployed, reportedGUIOf(3), specialisation("as it runs")},
		"unless that is about a test":     {deployed, recordedKiosk, func(w *world) { w.host.Changes[0].Before.Running = system(3) }, goesTo(1), specialisation("as it runs")},
		"the host's record wins":          {deployed, reportedGUIOf(1), recordedKiosk, specialisation("kiosk")},
	}.run(t, func(w *world) {
		w.request.Undo = map[string]PastDeploy{"web": {Parts: map[string]verdict.Reported{nodemap.SystemProfile: {ID: "morning", System: system(3)}}}}
	})
}

func TestTheTargetBesideAColleaguesRollback(t *testing.T) {
	joined := question("joined", func(w *world) bool { return !w.plan().Joined().IsZero() })
	joins := all(goesTo(3), joined(true), says("at the same time"))
	goesFurther := all(goesTo(2), joined(false))
	probedAt := func(offset time.Duration) move {
		return func(w *world) { w.host.Changes[1].Probed = today.Add(offset) }
	}
	recordedAt := func(offset time.Duration) move {
		return func(w *world) {
			w.host.Origins = []host.Origin{{System: system(3), RolledBack: &host.Stamp{Time: today.Add(offset)}}}
		}
	}
	situations{
		"it ended before ours began":      {probedAt(-time.Hour), goesFurther},
		"it came while we evaluated":      {probedAt(-time.Second), joins},
		"it ended while we evaluated":     {recordedAt(-time.Second), joins},
		"it ended just as ours began":     {recordedAt(-time.Minute), goesFurther},
		"it ended just as we probed":      {recordedAt(0), joins},
		"its clock is wrong":              {probedAt(time.Hour), goesFurther},
		"we don't know when ours began":   {probedAt(-time.Hour), func(w *world) { w.request.Started = time.Time{} }, goesFurther},
		"we have waited for its lock":     {func(w *world) { w.atFirst.AtWork = []string{"theirs"} }, joins},
		"we have waited for another lock": {func(w *world) { w.atFirst.AtWork = []string{"third"} }, goesFurther},
		"it came after our first probe":   {func(w *world) { w.atFirst.Changes = nil }, joins},
		"this is our first probe":         {func(w *world) { w.atFirst = nil }, goesFurther},
		"we have met it on another host":  {func(w *world) { w.in.OtherRollbacks = []time.Time{w.host.Changes[1].Started} }, joins},
		"we name another generation":      {probedAt(-time.Second), to(2), goesFurther},
		"a deploy has followed it":        {recorded("fix", 3, 4, ""), func(w *world) { w.atFirst.Changes = nil }, goesTo(3), joined(false)},
	}.run(t, recorded("theirs", 4, 3, host.ForRollback), func(w *world) {
		w.request.Started = today.Add(-time.Minute)
		w.atFirst = &Sighting{Changes: w.host.Changes}
	})
}
