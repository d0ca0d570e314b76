package job_test

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// runOf is a run of some hours ago that wanted these systems for web and db; 0 leaves a node out.
func runOf(id string, hoursAgo time.Duration, web, db int) host.RunRecord {
	run := host.RunRecord{ID: id, Time: today.Add(-hoursAgo * time.Hour)}
	for node, n := range map[string]int{"web": web, "db": db} {
		if n > 0 {
			run.Select(node, nodemap.SystemProfile, system(n))
		}
	}
	return run
}

// broughtBy is a run's deploy of generation 4.
func broughtBy(run host.RunRecord) move {
	return all(recorded("last", 3, 4, ""), func(w *world) {
		for i := range w.Host.Changes {
			w.Host.Changes[i].Run = &run
		}
	})
}

// survey decides with what web shows.
func survey(w *world) {
	w.Rollback.Decision = w.Rollback.Survey([]rollback.Plan{w.plan().Rollbacks}, nil)
}

func dbHas(run host.RunRecord) move {
	return func(w *world) {
		w.Rollback.Evidence.Deploys = []lastchange.Deploy{{RunRecord: run, Node: "db", Pending: true, InPlace: true}}
	}
}

func firstLines(want string) move {
	return func(w *world) {
		lines := w.Rollback.Announce(func(node string) string { return "rollback " + node })
		if got := strings.Join(lines, "\n"); !regexp.MustCompile(want).MatchString(got) {
			w.t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestWhatAHostShowsOfTheLastChange(t *testing.T) {
	older, last := runOf("older", 9, 4, 14), runOf("newer", 1, 4, 15)
	last.Commit, last.By = "b", host.Deployer{User: "ann\x1b"}
	stamped := func(revision host.Revision) move {
		return func(w *world) {
			w.Host.Origins = []host.Origin{{System: system(4), Deployed: &host.Stamp{Time: older.Time, Revision: &revision}}}
		}
	}
	rotated := func(ago time.Duration) move {
		return all(oldSecretsOf(4), func(w *world) { w.Host.SecretFacts.OldSince = int(today.Add(-ago).Unix()) })
	}
	reported := func(node string, kind lastchange.Kind) move {
		return func(w *world) {
			w.Rollback.LastDeploy = map[string]lastchange.Deploy{node: {RunRecord: last, Node: node, Kind: kind, Pending: true}}
		}
	}
	goodRotation := func(w *world) {
		w.Host.SecretFacts.Rotations = []host.Change{{Run: &host.RunRecord{Time: today.Add(-time.Minute)}, Secrets: []string{"token"}}}
	}
	named := runOf("20260101T100000.000Z-1", 1, 4, 15)
	offers := question("the deploy before", func(p *job.Plan) string { return p.End.Cause.Subject })
	retries := question("target of a retry", (*job.Plan).RetryTarget)
	failedToday := func(w *world) { w.Rollback.Evidence.Attempt = &lastchange.Attempt{ID: "failed", Time: today} }
	switchedToday := func(w *world) { w.Host.Generations[3].Time = today }
	unread := func(w *world) {
		db := job.Decide(job.New(w.Options, nodemap.Node{Name: "db", NoSystem: true}, false), job.Known{At: today}).Rollbacks
		w.Rollback.Decision = w.Rollback.Survey([]rollback.Plan{db}, []nodemap.Node{w.node})
	}
	allUnread := func(w *world) {
		w.Rollback.Evidence.Deploys = nil
		w.Rollback.Decision = w.Rollback.Survey(nil, []nodemap.Node{w.node})
	}
	undoneByTimer := func(w *world) {
		w.Host.Changes = []host.Change{{Step: host.ChangeActivates, Deploy: "last", System: system(5), Before: onGeneration(4), Run: &older}}
	}
	ownCommit := func(w *world) { w.Source.Revisions = map[string]*host.Revision{"db": {Commit: "b"}} }
	isGuess := question("a guess", func(p *job.Plan) bool { return p.Rollback.Decision.IsGuess })
	needsSurvey := question("needs a survey", func(p *job.Plan) bool { return p.Rollback.NeedsSurvey() })
	depends := question("depends on the survey", func(p *job.Plan) bool { return p.Rollbacks.DependsOnSurvey() })
	isSpared := question("announced as staying", func(p *job.Plan) bool { return p.Rollback.Spares(p.Node.Name) })
	stays, alone, both := all(is(verdict.Unchanged), because(cause.Spared)), firstLines("on web\n"), firstLines("on web, db$")
	situations{
		"it has the change":              {broughtBy(last), survey, goesTo(3), firstLines("^undoing commit b, deployed by ann_ at 2026-.*, on web, db$")},
		"it has an older one":            {broughtBy(older), survey, stays, noNotes, firstLines("on db\nnot rolling back web; .*: rollback web$")},
		"which has failed":               {failedLate(4), survey, stays, says("has failed")},
		"or has been undone":             {undoneByTimer, survey, stays, noNotes},
		"it has left the change":         {broughtBy(last), recorded("repair", 4, 3, host.ForRollback), survey, stays},
		"it is named":                    {func(w *world) { w.Rollback.Unnamed = []string{"db"} }, survey, goesTo(3)},
		"it keeps its specialisation":    {runsGUI(4), survey, stays, activates(40)},
		"a deploy is about to switch it": {func(w *world) { w.Host.Hold = &host.Hold{Run: "20260131T000000-0"} }, survey, alone},

		"an earlier release brought that commit": {stamped(host.Revision{Commit: "b"}), survey, goesTo(3), both},
		"or another commit":                      {stamped(host.Revision{Commit: "a"}), survey, stays},
		"or uncommitted changes":                 {stamped(host.Revision{Commit: "b", Dirty: true}), survey, stays},
		"another tool switched it before":        {survey, stays},
		"or since":                               {switchedToday, survey, goesTo(3), alone, firstLines("another tool")},
		"it was set up since":                    {switchedToday, func(w *world) { w.Host.Generations = w.Host.Generations[3:] }, survey, stays},

		"a rotation has failed since": {broughtBy(last), rotated(time.Minute), survey, goesOn, goesTo(4), alone},
		"by a slow clock":             {broughtBy(last), rotated(2 * time.Hour), survey, goesOn, goesTo(4), alone},
		"or before":                   {rotated(2 * time.Hour), survey, stays},
		"or has been undone already": {broughtBy(last), func(w *world) {
			w.Host.Changes = append(w.Host.Changes, host.Change{Step: host.ChangeKeeps, Purpose: host.ForFailure, Deploy: "20260131T000000-0", System: system(4), Generation: 4, Before: onGeneration(4)})
		}, survey, goesTo(4), alone, firstLines("failed change of secrets")},
		"or in the same run": {rotated(time.Minute), reported("web", lastchange.FailedRotation), survey, both},

		"a rotation has succeeded since": {broughtBy(older), goodRotation, survey, because(cause.Rotated), retries(0), firstLines("^the last change can't be undone: .* the secret token on web$")},
		"it offers the run before":       {broughtBy(named), dbHas(named), goodRotation, survey, offers("--run=" + named.ID)},
		"or the parts of several runs":   {broughtBy(last), dbHas(last), goodRotation, survey, offers("db,web.system")},
		"and then another has failed":    {broughtBy(last), goodRotation, rotated(2 * time.Hour), survey, goesOn, goesTo(4), alone},
		"a named node ignores it":        {broughtBy(last), goodRotation, func(w *world) { w.Rollback.Unnamed = []string{"db"} }, survey, goesTo(3)},
		"a deployer's clock was wrong":   {broughtBy(runOf("future", -24, 4, 0)), survey, goesTo(3), firstLines("^warning: a change on web is dated in the future")},

		"the last deploy changed no host": {broughtBy(last), failedToday, survey, refused("changed no host")},
		"but its own has failed":          {failedLate(4), dbHas(runOf("oldest", 99, 0, 13)), failedToday, survey, goesTo(3)},

		"one survey is enough":  {broughtBy(last), needsSurvey(true), isSpared(false), survey, needsSurvey(false), depends(false), isSpared(false)},
		"named nodes need none": {rollsBack, needsSurvey(false)},
		"the survey spares it":  {broughtBy(older), survey, depends(true), isSpared(true)},
		"the survey refuses it": {broughtBy(last), failedToday, survey, depends(true), firstLines("^your last deploy changed none")},

		"it answers late, with the change": {broughtBy(last), unread, goesTo(3), firstLines("can't read web"), isGuess(true), isSpared(false)},
		"or no host answered at first":     {reported("web", ""), allUnread, refused("run it again")},
		"or without":                       {broughtBy(older), unread, stays},
		"the change is our own commit":     {ownCommit, unread, firstLines("can't read web"), isGuess(false)},
		"a report tells what it has":       {reported("web", ""), unread, both, isGuess(false)},
	}.run(t, func(w *world) {
		w.Source = &job.Source{}
		w.Rollback = &rollback.Request{Unnamed: []string{"web", "db"}}
	}, dbHas(last))
}

func TestTheLastChangeOfANodeWithAProfile(t *testing.T) {
	older, last := runOf("older", 9, 4, 0), runOf("newer", 1, 4, 0)
	older.Commit, last.Commit = "a", "b"
	profileBy := func(run host.RunRecord) move {
		return func(w *world) {
			has := &w.Host.Profiles[0]
			first := has.Generations[0].System
			before := host.Snapshot{Running: first, Profile: first, Generation: 1}
			for _, step := range []host.ChangeStep{host.ChangeActivates, host.ChangeSetsDefault} {
				has.Changes = append(has.Changes, host.Change{Step: step, Generation: 2, Deploy: run.ID, System: has.Package, Before: before, Run: &run})
			}
		}
	}
	isNew := func(w *world) { w.Host.Profiles[0].Generations = w.Host.Profiles[0].Generations[1:] }
	unreadable := func(w *world) { w.Host.Profiles[0] = host.Profile{Name: "tools", Unread: "no such user"} }
	targets := question("profiles that go back", func(p *job.Plan) int { return len(p.Targets) })
	withoutSystem := question("leaves the system out", func(p *job.Plan) bool {
		_, changes := p.OnlyProfiles(p.Job, p.Host)
		return changes
	})
	situations{
		"it changed the profile":      {broughtBy(older), profileBy(last), survey, withoutSystem(true), targets(1)},
		"it changed the system":       {broughtBy(last), profileBy(older), survey, withoutSystem(false), goesTo(3), targets(0), omits("only the system")},
		"it changed both":             {broughtBy(last), profileBy(last), survey, withoutSystem(false), goesOn, goesTo(3), targets(1)},
		"it has added the profile":    {broughtBy(last), profileBy(last), isNew, survey, goesOn, targets(0), firstLines("they stay: the profile tools on web")},
		"the profile can't be read":   {broughtBy(last), unreadable, survey, goesOn, goesTo(3), says("could not be read")},
		"nor on a host that stays":    {broughtBy(older), unreadable, dbHas(last), survey, because(cause.Spared), says("could not be read")},
		"another host has the change": {broughtBy(older), profileBy(older), dbHas(last), survey, withoutSystem(false), because(cause.Spared)},
	}.run(t, tools, func(w *world) {
		w.node.ProfilesOrder = []string{nodemap.SystemProfile, "tools"}
		w.Rollback = &rollback.Request{Unnamed: []string{"web", "db"}}
	})
}

func TestUndoingARunThatTheHostsShow(t *testing.T) {
	const ours, theirs = "20260101T100000.000Z-1", "20260101T110000.000Z-2"
	named := func(name string) move {
		return func(w *world) {
			w.Rollback.Undo = map[string]rollback.PastDeploy{}
			w.Rollback.Evidence.Given = &lastchange.Attempt{ID: name}
		}
	}
	bare := all(named(ours), func(w *world) {
		w.Rollback.Undo["web"] = rollback.PastDeploy{Parts: map[string]verdict.Reported{nodemap.SystemProfile: {ID: ours}}}
		w.Rollback.Evidence.Given.Time = today.Add(-2 * time.Hour)
	})
	isUsageError := question("a usage error", func(p *job.Plan) bool { return p.Rollback.LacksRun() })
	newer := broughtBy(runOf(theirs, 1, 4, 0))
	situations{
		"by its name":                    {newer, named(theirs), survey, goesOn, goesTo(3)},
		"a name that no host has":        {newer, named(ours), survey, because(cause.UnknownRun), refused(theirs), isUsageError(true)},
		"no name and no report":          {newer, named(""), survey, because(cause.UnknownRun), refused(theirs)},
		"our last run is the newest":     {broughtBy(runOf(ours, 1, 4, 0)), bare, survey, goesOn, goesTo(3)},
		"another run is newer":           {newer, bare, survey, because(cause.NewerRun), refused(theirs), isUsageError(false)},
		"on a host that ours left alone": {dbHas(runOf(theirs, 1, 0, 14)), bare, survey, refused("db"), isUsageError(true)},
		"that one has been undone":       {newer, recorded("repair", 4, 3, host.ForRollback), bare, survey, is(verdict.Unchanged)},
		"an earlier release's is newer":  {broughtBy(runOf(theirs, 1, 0, 0)), bare, survey, refused("leave out --run"), omits(theirs)},
		"a host makes up a name":         {broughtBy(runOf("x; reboot", 1, 4, 0)), named(""), survey, because(cause.UnknownRun), omits("reboot")},
	}.run(t, rollsBack)
}
