package job_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var wantsGUI = all(hasGUI(5), func(w *world) { w.node.Deploy.Specialisation = new("gui") })

func activates(n int) move { return question("system to run", (*job.Plan).ToRun)(system(n)) }

func TestWhichSpecialisationRuns(t *testing.T) {
	shown := question("specialisation in the plan", func(p *job.Plan) string { return described(p).WantedSpecialisation })
	compares := func(moves ...upgrades.Move) move {
		return question("searched for dangers", func(p *job.Plan) string { return fmt.Sprint(p.Moves()) })(fmt.Sprint(moves))
	}
	bases, variants := upgrades.Move{From: system(4), To: system(5)}, upgrades.Move{From: system(40), To: system(50)}
	situations{
		"the host keeps its own":       {runsGUI(4), hasGUI(5), activates(50), shown("gui"), does("copy switch review finalize"), says("keeps its specialisation"), says(`"gui" of generation 4`), compares(variants, bases)},
		"the new system lacks it":      {runsGUI(4), refused("not in the new system"), goal(job.GoalPush), goesOn, noNotes},
		"a boot entry is for the base": {goal(job.GoalBoot), noNotes, runsGUI(4), activates(5), compares(bases), boots(5), compares()},
		"its base runs":                {wantsGUI, upToDate, goesOn, compares(upgrades.Move{From: system(5), To: system(50)}), func(w *world) { w.Host.Loader = "" }, question("unreadable entry", func(p *job.Plan) bool { return described(p).BootEntryUnreadable })(true)},
		"it is only on test":           {runsGUI(5), goesOn, boots(5), is(verdict.Unchanged), goal(job.GoalDryActivate), goesOn},
		"an older one is on test":      {runsGUI(3), hasGUI(5), says("which is not generation 4")},
		"secrets don't change it":      {wantsGUI, goal(job.GoalSecrets), activates(4), runsGUI(4), activates(40)},
		"a rollback ignores the map's": {wantsGUI, hasGUI(3), rollsBack, activates(3), func(w *world) { w.Deploy.Specialisation = new("gui") }, activates(30)},
		"it is no drift":               {runsGUI(4), hasGUI(5), omits("different system"), omits("another system"), boots(3), says("boots a different system")},
		"its base becomes the default": {runsGUI(5), compares(upgrades.Move{From: system(4), To: system(5), OnlyBoots: true}),
			question("system in the history", func(p *job.Plan) string { return p.SystemChange("id").System })(system(5))},
		"its base is the default already": {runsGUI(4), hasGUI(5), boots(5), compares(variants, bases)},
	}.run(t)
}

func TestWhereAFailedActivationReturns(t *testing.T) {
	byDeployer := question("autoRollback's target", (*job.Plan).OldSystem)
	byTimer := question("the timer's target", func(p *job.Plan) string { return p.Refuge(p.Host) })
	situations{
		"the running system, not the default":    {runs(3), byDeployer(system(3)), byTimer(system(3))},
		"the default after a test":               {runs(5), byDeployer(system(4)), byTimer("")},
		"what ran before the first try":          {failedSwitch(3, 5), byDeployer(system(3)), byTimer(system(3))},
		"the first try followed a test":          {failedSwitch(5, 5), byDeployer(system(4))},
		"nothing ran before it":                  {failedSwitch(3, 5), func(w *world) { w.Host.Unproven.Before = "" }, byDeployer(system(4))},
		"an unchanged host":                      {upToDate, byDeployer("")},
		"never to a switch that was stopped":     {failedSwitch(4, 5), switching, forceUnlock, byTimer(""), func(w *world) { w.Rollback.To = 2 }, byTimer(system(4))},
		"from a specialisation to its base":      {wantsGUI, upToDate, byDeployer(system(5)), byTimer(system(5))},
		"an unchanged specialisation":            {runsGUI(5), boots(5), byDeployer(""), byTimer("")},
		"a specialisation fails its second test": {wantsGUI, failedSwitch(50, 50), byDeployer(system(4))},
		"a stopped switch had left one":          {hasGUI(4), failedSwitch(40, 5), switching, forceUnlock, activates(40), byTimer("")},
	}.run(t)
}

func TestKeepDaysAlone(t *testing.T) {
	const note = "keepDays alone"
	situations{
		"a deploy":             {says(note), does("copy switch review finalize")},
		"with keepGenerations": {keep(2), omits(note)},
		"a test":               {goal(job.GoalTest), omits(note)},
		"a rollback":           {rollsBack, omits(note)},
		"an unchanged host":    {upToDate, omits(note)},
	}.run(t, func(w *world) { w.node.Deploy.KeepDays = new(7) })
}
