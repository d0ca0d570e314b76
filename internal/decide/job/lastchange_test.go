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
	goodRotation := func(w *world) {
		w.Host.SecretFacts.Rotations = []host.Change{{Run: &host.RunRecord{Time: today.Add(-time.Minute)}, Secrets: []string{"token"}}}
	}
	retries := question("target of a retry", (*job.Plan).RetryTarget)
	unread := func(w *world) {
		db := job.Decide(job.New(w.Options, nodemap.Node{Name: "db", NoSystem: true}, false), job.Known{At: today}).Rollbacks
		w.Rollback.Decision = w.Rollback.Survey([]rollback.Plan{db}, []nodemap.Node{w.node})
	}
	ownCommit := func(w *world) { w.Source.Revisions = map[string]*host.Revision{"db": {Commit: "b"}} }
	isGuess := question("a guess", func(p *job.Plan) bool { return p.Rollback.Decision.IsGuess })
	isSpared := question("announced as staying", func(p *job.Plan) bool { return p.Rollback.Spares(p.Node.Name) })
	stays, alone, both := all(is(verdict.Unchanged), because(cause.Spared)), firstLines("on web\n"), firstLines("on web, db$")
	situations{
		"it has the change":                      {broughtBy(last), survey, goesTo(3), firstLines("^undoing commit b, deployed by ann_ at 2026-.*, on web, db$")},
		"it has an older one":                    {broughtBy(older), survey, stays, noNotes, firstLines("on db\nnot rolling back web; .*: rollback web$")},
		"which has failed":                       {failedLate(4), survey, stays, says("has failed")},
		"it keeps its specialisation":            {runsGUI(4), survey, stays, activates(40)},
		"a deploy is about to switch it":         {func(w *world) { w.Host.Hold = &host.Hold{Run: "20260131T000000-0"} }, survey, alone},
		"an earlier release brought that commit": {stamped(host.Revision{Commit: "b"}), survey, goesTo(3), both},
		"a rotation has failed since":            {broughtBy(last), rotated(time.Minute), survey, goesOn, goesTo(4), alone},
		"or before":                              {rotated(2 * time.Hour), survey, stays},
		"a rotation has succeeded since":         {broughtBy(older), goodRotation, survey, because(cause.Rotated), retries(0), firstLines("^the last change can't be undone: .* the secret token on web$")},
		"it answers late, with the change":       {broughtBy(last), unread, goesTo(3), firstLines("can't read web"), isGuess(true), isSpared(false)},
		"the change is our own commit":           {ownCommit, unread, firstLines("can't read web"), isGuess(false)},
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
		"by its name":              {newer, named(theirs), survey, goesOn, goesTo(3)},
		"a name that no host has":  {newer, named(ours), survey, because(cause.UnknownRun), refused(theirs), isUsageError(true)},
		"that one has been undone": {newer, recorded("repair", 4, 3, host.ForRollback), bare, survey, is(verdict.Unchanged)},
	}.run(t, rollsBack)
}
