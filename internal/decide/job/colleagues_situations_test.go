package job_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/lock"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestWaitingForAnotherDeploy(t *testing.T) {
	waits := question("wait", func(p *job.Plan) time.Duration {
		return cmp.Or(p.Lock.Wait, &lock.Wait{}).Limit
	})
	takesOver := question("takes over", func(p *job.Plan) bool { return p.Lock.TakesOver })
	beside := question("beside another deploy", func(p *job.Plan) bool { return p.Lock.BesideAnother })
	canLock := question("can lock", (*job.Plan).CanHold)
	locksInSwitch := question("the activation takes the lock", func(p *job.Plan) bool { return p.HoldsByActivation(job.Switch) })
	unlocksEarly := question("the boot entry releases the lock", func(p *job.Plan) bool { return p.EndsWith(job.Finalize) })
	locksAt := question("first phase under the lock", func(p *job.Plan) report.PhaseName {
		if i := slices.IndexFunc(p.Phases, p.NeedsHold); i >= 0 {
			return p.Phases[i].Name
		}
		return ""
	})
	orphaned := func(w *world) { w.Orphaned = true }
	situations{
		"a free host":                              {waits(0), takesOver(false), beside(false), canLock(true), locksAt(report.Switch), locksInSwitch(true), unlocksEarly(true)},
		"a colleague deploys":                      {locked, waits(time.Minute), does("wait copy switch review finalize"), takesOver(false), beside(true)},
		"the host only seems up to date":           {locked, upToDate, waits(time.Minute)},
		"waiting can't make it usable":             {locked, notRoot, waits(0)},
		"a push disturbs nobody":                   {locked, goal(job.GoalPush), waits(0)},
		"our own killed deploy":                    {locked, func(w *world) { w.Orphaned = true }, waits(0), takesOver(true), beside(false)},
		"the deploy that runs us":                  {locked, nested, waits(0), takesOver(false), beside(true), unlocksEarly(false)},
		"we have the lock":                         {locked, func(w *world) { w.Holds = true }, waits(0), beside(false)},
		"a rollback":                               {locked, rollsBack, waits(time.Minute)},
		"a rollback with --force-unlock":           {locked, rollsBack, func(w *world) { w.Rollback.TakeOver = true }, waits(0), takesOver(true)},
		"an activation of this system is followed": {switching, waits(0), beside(true), locksInSwitch(false)},
		"but no dump is made beside it":            {switching, dump, waits(10 * time.Minute)},
		"an activation has ended":                  {switching, dump, func(w *world) { w.Host.Runs[0].State = "ended" }, waits(0)},
		"steps need the lock":                      {dump, locksAt(report.Before), unlocksEarly(false)},
		"secrets need the lock":                    {newPassword, locksAt(report.Secrets), unlocksEarly(false)},
		"a check of an unchanged host doesn't":     {upToDate, health, func(w *world) { w.node.After[0].Always = true }, does("checks health review"), locksAt("")},
		"nor does a dry run":                       {goal(job.GoalDryActivate), locksAt("")},
		"a user's profile":                         {tools, noSystem, canLock(true), notRoot, canLock(false)},
		"a colleague has come since the probe":     {func(w *world) { w.Preceded = true }, waits(time.Minute)},
		"status doesn't wait":                      {locked, goal(job.GoalVisit), waits(0)},
		"nor does a stale plan":                    {savePlan, runs(3), locked, waits(0)},
		"nor do secrets, if there are none":        {locked, goal(job.GoalSecrets), waits(0), newPassword, waits(time.Minute)},
		"a refusal may not outlast the colleague":  {locked, newInit, waits(time.Minute)},
		"a refused deploy makes no dump":           {switching, dump, newInit, waits(0)},
		"a boot entry migrates no database":        {switching, dump, func(w *world) { w.Host.Runs[0].Name = "boot" }, waits(0)},
		"--switch-timeout shortens the wait":       {switching, dump, func(w *world) { w.Deploy.SwitchTimeout = new(nodemap.Duration(time.Second)) }, waits(time.Second)},
		"--force-unlock stops the activation":      {switching, dump, forceUnlock, waits(0), takesOver(false)},
		"a step never takes its deploy's lock":     {locked, nested, orphaned, takesOver(false), func(w *world) { w.Holds = true }, beside(true)},
		"secrets of an unchanged host":             {upToDate, newPassword, locksAt(report.Secrets)},
		"nothing to activate":                      {runs(5), locksInSwitch(false)},
		"a reboot follows the boot entry":          {reboot(nodemap.RebootAlways), unlocksEarly(false)},
		"earlier steps must be forgotten":          {unfinishedDump(4), unlocksEarly(false)},
		"root on Debian":                           {tools, noSystem, func(w *world) { w.Host.NixOS = false }, canLock(false)},
		"a reboot neither takes nor releases it": {reboot(nodemap.RebootAlways), noSteps,
			question("takes or releases the lock", func(p *job.Plan) bool { return p.HoldsByActivation(job.Reboot) || p.EndsWith(job.Reboot) })(false)},
		"its specialisation's activation is followed": {wantsGUI, switching, locksInSwitch(true), func(w *world) { w.Host.Runs[0].System = system(50) }, locksInSwitch(false)},
	}.run(t)
}

func savePlan(w *world) { w.Planned = map[string]report.Planned{"web": described(w.plan())} }

func TestOverwritingAColleague(t *testing.T) {
	byAnn := func(w *world) {
		w.Source = &job.Source{Deployer: host.Deployer{User: "bob"}, Revisions: map[string]*host.Revision{"web": {Commit: strings.Repeat("b", 40)}}}
		w.Host.Origins = []host.Origin{{System: system(4), Deployed: &host.Stamp{Deployer: host.Deployer{User: "ann"}, Revision: &host.Revision{Commit: strings.Repeat("a", 40)}}}}
		w.Lineage = map[string]colleagues.Lineage{system(4): {Ancestry: verdict.Lacks}}
	}
	records := func(text string, want bool) move {
		return question("the deploy record has "+text, func(p *job.Plan) bool { return strings.Contains(p.Colleagues.Record(today), text) })(want)
	}
	canPull := func(w *world) { w.Lineage[system(4)] = colleagues.Lineage{Ancestry: verdict.Behind, CanPull: true} }
	leaves := func(n int) move { return records(system(n), true) }
	situations{
		"we lack her commit":                 {refused("does not contain")},
		"we have pulled it":                  {func(w *world) { w.Lineage[system(4)] = colleagues.Lineage{Ancestry: verdict.Contains} }, goesOn, noNotes, records("bbbb", true)},
		"--overwrite":                        {func(w *world) { w.Deploy.Overwrite = new(true) }, goesOn, says("overwriting")},
		"a saved plan has allowed it":        {savePlan, goesOn},
		"a test replaces what runs":          {goal(job.GoalTest), is(verdict.Refused)},
		"a test leaves her boot entry alone": {goal(job.GoalTest), runs(3), goesOn},
		"the goal boot doesn't":              {goal(job.GoalBoot), runs(3), is(verdict.Refused)},
		"a push replaces nothing":            {goal(job.GoalPush), goesOn},
		"a rollback is meant to":             {rollsBack, goesOn, records(system(4), true), records("bbbb", false)},
		"an unchanged host keeps its record": {upToDate, records("bob", false)},
		"the saved plan has refused it too": {savePlan, func(w *world) {
			planned := w.Planned["web"]
			planned.Verdict = verdict.Refused
			w.Planned["web"] = planned
		}, is(verdict.Refused)},
		"we have no revision":              {func(w *world) { w.Source.Revisions = nil }, goesOn, says("no revision to compare")},
		"the advice names our checkout":    {func(w *world) { w.Source.Repository = "/flake" }, because(cause.OthersWork), omits("/flake"), canPull, says("/flake")},
		"she runs a variant of our system": {runsGUI(5), func(w *world) { w.Host.Origins[0].System = system(50) }, goesOn},
		"our boot entry exists already":    {goal(job.GoalBoot), boots(5), is(verdict.Unchanged)},
		"a rollback leaves two systems":    {runs(5), rollbackTo(2), leaves(4), leaves(5)},
		"a node without a map has no name": {rollsBack, records("web", true), func(w *world) { w.Rollback.NoMap = true }, records("web", false)},
		"a run without a source":           {func(w *world) { w.Source = nil }, goesOn, records("web", false)},
	}.run(t, byAnn)
}

func TestApplyingASavedPlan(t *testing.T) {
	stale := is(verdict.Stale)
	checks := question("verdict of the checks", func(p *job.Plan) verdict.Verdict { return verdictOf(p.Unmet()) })
	planTools := func(w *world) {
		planned := described(w.plan())
		planned.Profiles = []report.PlannedProfile{{Name: "tools", Wanted: w.plan().Target("tools").Wanted}}
		w.Planned = map[string]report.Planned{"web": planned}
	}
	timer := func(w *world) { w.Host.Runs = []host.Run{{Name: "back", State: "waiting", System: w.Host.Running}} }
	switchEnds := func(w *world) { w.Host.Running = w.plan().ToRun() }
	situations{
		"an interrupted switch to this system has ended": {timer, savePlan, switchEnds, goesOn},
		"one to another system has ended":                {timer, savePlan, runs(3), stale},
		"somebody is testing this system":                {savePlan, switchEnds, stale},
		"nothing has changed":                            {dump, newPassword, savePlan, goesOn, checks("")},
		"somebody has rolled back":                       {savePlan, runs(3), boots(3), stale},
		"it was applied already":                         {dump, savePlan, upToDate, is(verdict.Unchanged), checks("")},
		"but to another machine":                         {savePlan, upToDate, func(w *world) { w.Host.MachineID = "other" }, stale},
		"a secret has changed":                           {passwordIs(host.SecretSame), savePlan, newPassword, stale},
		"a step is new":                                  {savePlan, dump, checks(verdict.Stale)},
		"the rollback's target is gone":                  {rollsBack, savePlan, goesOn, func(w *world) { w.Host.Generations = slices.Delete(w.Host.Generations, 2, 3) }, stale},
		"a trial boot is no longer possible":             {trial(nodemap.TrialAuto), savePlan, goesOn, func(w *world) { w.Host.Trial.Passphrase = true }, stale},
		"it never was":                                   {trial(nodemap.TrialAuto), container, savePlan, goesOn},
		"a step is no longer due":                        {dump, savePlan, noSteps, checks(verdict.Stale)},
		"only its secrets are left to apply":             {newPassword, savePlan, upToDate, goesOn},
		"a profile":                                      {tools, planTools, goesOn},
		"a profile's rollback has a new target":          {tools, noSystem, rollsBack, planTools, goesOn, func(w *world) { w.Host.Profiles[0].Generations[0].System = system(10) }, stale},
		"without a plan, only requirements count":        {dump, checks(""), func(w *world) { w.Steps = map[string]steps.Seen{"dump": {Obstacles: []string{"no such user"}}} }, checks(verdict.Unmet)},
	}.run(t)
}
