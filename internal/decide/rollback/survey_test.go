package rollback

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// runOf is a run of some hours ago that had these systems for web and db; 0 leaves a node out.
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
	return func(w *world) { w.host.Changes = linesOf("last", 3, 4, "", &run) }
}

func dbHas(run host.RunRecord) move {
	return func(w *world) {
		w.request.Evidence.Deploys = []lastchange.Deploy{{RunRecord: run, Node: "db", Pending: true, InPlace: true}}
	}
}

// survey decides with what web shows.
func survey(w *world) { w.request.Decision = w.request.Survey([]Plan{w.plan()}, nil) }

func announces(pattern string) move {
	return func(w *world) {
		lines := w.request.Announce(func(node string) string { return "rollback " + node })
		if got := strings.Join(lines, "\n"); !regexp.MustCompile(pattern).MatchString(got) {
			w.t.Errorf("announces %q, want %q", got, pattern)
		}
	}
}

var stays = all(ends(verdict.Unchanged), because(cause.Spared))

func TestWhatAHostShowsOfTheLastChange(t *testing.T) {
	older, last := runOf("older", 9, 4, 14), runOf("newer", 1, 4, 15)
	last.Commit, last.By = "b", host.Deployer{User: "ann\x1b"}
	named := runOf("20260101T100000.000Z-1", 1, 4, 15)
	hasRecord := func(revision host.Revision) move {
		return func(w *world) {
			w.host.Origins = []host.Origin{{System: system(4), Deployed: &host.Stamp{Time: older.Time, Revision: &revision}}}
		}
	}
	failedRotation := func(ago time.Duration) move {
		return func(w *world) {
			w.host.OldSecrets = system(4)
			w.in.Secrets.HasOld, w.in.Secrets.OldSince = true, today.Add(-ago)
		}
	}
	goodRotation := func(w *world) {
		w.in.Secrets.Rotations = []host.Change{{Run: &host.RunRecord{Time: today.Add(-time.Minute)}, Secrets: []string{"token"}}}
	}
	undoneRotation := func(w *world) {
		w.host.Changes = append(w.host.Changes, host.Change{
			Step: host.ChangeKeeps, Purpose: host.ForFailure, Deploy: "20260131T000000-0", System: system(4), Generation: 4, Before: onGeneration(4),
		})
	}
	reported := func(kind lastchange.Kind) move {
		return func(w *world) {
			w.request.LastDeploy = map[string]lastchange.Deploy{"web": {RunRecord: last, Node: "web", Kind: kind, Pending: true}}
		}
	}
	hasFailed := func(w *world) { w.host.Changes = linesOf("last", 3, 4, "", nil)[:1]; boots(3)(w) }
	failedToday := func(w *world) { w.request.Evidence.Attempt = &lastchange.Attempt{ID: "failed", Time: today} }
	switchedToday := func(w *world) { w.host.Generations[3].Time = today }
	onlyDBIsUnnamed := func(w *world) { w.request.Unnamed = []string{"db"} }
	unread := func(w *world) {
		db := Decide(Input{Request: &w.request, Node: "db", At: today, OwnCommit: w.in.OwnCommit})
		w.request.Decision = w.request.Survey([]Plan{db}, []nodemap.Node{{Name: "web"}})
	}
	allUnread := func(w *world) {
		w.request.Evidence.Deploys = nil
		w.request.Decision = w.request.Survey(nil, []nodemap.Node{{Name: "web"}})
	}
	isGuess := question("a guess", func(w *world) bool { return w.request.IsGuess() })
	needsSurvey := question("needs a survey", func(w *world) bool { return w.request.NeedsSurvey() })
	isSpared := question("announced as staying", func(w *world) bool { return w.request.Spares("web") })
	// The fleet asks the plans that it has made before the survey.
	outdatesPlan := question("depends on the survey", func(w *world) bool {
		before := w.plan()
		survey(w)
		return before.DependsOnSurvey()
	})
	alone, both := announces("on web\n"), announces("on web, db$")
	situations{
		"it has the change":              {broughtBy(last), survey, goesTo(3), announces("^undoing commit b, deployed by ann_ at 2026-.*, on web, db$")},
		"it has an older one":            {broughtBy(older), survey, stays, notes(""), announces("on db\nnot rolling back web; .*: rollback web$")},
		"which has failed":               {hasFailed, survey, stays, says("has failed")},
		"or has been undone":             {undoneByGuard, survey, stays, notes("")},
		"it has left the change":         {broughtBy(last), recorded("repair", 4, 3, host.ForRollback), survey, stays},
		"it is named":                    {onlyDBIsUnnamed, survey, goesTo(3), isSpared(false)},
		"a deploy is about to switch it": {func(w *world) { w.in.Lock = &host.Hold{Run: "20260131T000000-0"} }, survey, alone},
		"one that has switched it":       {broughtBy(older), func(w *world) { w.in.Lock = &host.Hold{Run: "last"} }, survey, stays},

		"an earlier release brought that commit": {hasRecord(host.Revision{Commit: "b"}), survey, goesTo(3), both},
		"or another commit":                      {hasRecord(host.Revision{Commit: "a"}), survey, stays},
		"or uncommitted changes":                 {hasRecord(host.Revision{Commit: "b", Dirty: true}), survey, stays},
		"another tool switched it before":        {survey, stays},
		"or since":                               {switchedToday, survey, goesTo(3), alone, announces("another tool")},

		"a rotation has failed since": {broughtBy(last), failedRotation(time.Minute), survey, goesTo(4), alone, announces("failed change of secrets")},
		"by a slow clock":             {broughtBy(last), failedRotation(2 * time.Hour), survey, goesTo(4), alone},
		"or before":                   {failedRotation(2 * time.Hour), survey, stays},
		"or has been undone already":  {broughtBy(last), undoneRotation, survey, goesTo(4), alone, announces("failed change of secrets")},
		"or in the same run":          {failedRotation(time.Minute), reported(lastchange.FailedRotation), survey, both},
		"but not in that deploy":      {failedRotation(time.Minute), reported(""), survey, alone},

		"a rotation has succeeded since": {broughtBy(older), goodRotation, survey, refused(cause.Rotated, "has not kept"), announces("^the last change can't be undone: .* the secret token on web$")},
		"it offers the run before":       {broughtBy(named), dbHas(named), goodRotation, survey, subject("--run=" + named.ID)},
		"or the parts of several runs":   {broughtBy(last), goodRotation, survey, subject("db,web.system")},
		"and then another has failed":    {broughtBy(last), goodRotation, failedRotation(2 * time.Hour), survey, goesTo(4), alone},
		"a named node ignores it":        {broughtBy(last), goodRotation, onlyDBIsUnnamed, survey, goesTo(3)},
		"a deployer's clock was wrong":   {broughtBy(runOf("future", -24, 4, 0)), survey, goesTo(3), announces("^warning: a change on web is dated in the future")},

		"the last deploy changed no host": {broughtBy(last), failedToday, survey, refused(cause.MissedAll, "changed no host"), announces("^your last deploy changed none")},
		"but its own has failed":          {hasFailed, dbHas(runOf("oldest", 99, 0, 13)), failedToday, survey, goesTo(3)},

		"one survey is enough":  {broughtBy(last), needsSurvey(true), isSpared(false), outdatesPlan(false), needsSurvey(false), isSpared(false)},
		"named nodes need none": {func(w *world) { w.request.Unnamed = nil }, needsSurvey(false)},
		"the survey spares it":  {broughtBy(older), outdatesPlan(true), isSpared(true)},

		"it answers late, with the change": {broughtBy(last), unread, goesTo(3), announces("can't read web, which may have a newer change$"), isGuess(true), isSpared(false)},
		"or without":                       {broughtBy(older), unread, stays},
		"or after a rotation elsewhere": {func(w *world) {
			w.request.Evidence.Deploys = []lastchange.Deploy{{RunRecord: last, Node: "db", Kind: lastchange.Rotation, Pending: true, Irreversible: true}}
		}, unread, because(cause.Rotated)},
		"or no host answered at first": {reported(""), allUnread, refused(0, "run it again")},
		"the change is our own commit": {func(w *world) { w.in.OwnCommit = "b" }, unread, isGuess(false)},
		"a report tells what it has":   {reported(""), unread, both, isGuess(false)},
	}.run(t, unnamed, dbHas(last))
}

func TestTheLastChangeOfANodeWithAProfile(t *testing.T) {
	older, last := runOf("older", 9, 4, 0), runOf("newer", 1, 4, 0)
	older.Commit, last.Commit = "a", "b"
	toolsBy := func(run host.RunRecord) move {
		return func(w *world) { w.host.Profiles[0].Changes = linesOf(run.ID, 11, 12, "", &run) }
	}
	systemStays := question("the system stays out", func(w *world) bool { return w.plan().System.StaysOut() })
	takesTools := question("takes the profile", func(w *world) bool { return w.plan().Includes("tools") })
	choosesParts := question("chooses parts", func(w *world) bool { return w.plan().ChoosesParts() })
	locked := func(w *world) { w.in.Lock = &host.Hold{Run: "20260131T000000-0"} }
	situations{
		"it changed the profile":      {broughtBy(older), toolsBy(last), survey, ends(""), systemStays(true), takesTools(true), choosesParts(true)},
		"it changed the system":       {broughtBy(last), toolsBy(older), survey, goesTo(3), takesTools(false)},
		"it changed both":             {broughtBy(last), toolsBy(last), survey, targets("generation 3 (system3), generation 1 of the profile tools")},
		"a retry names the system's":  {broughtBy(last), toolsBy(last), survey, to(2), targets("generation 2 (system2), generation 1 of the profile tools")},
		"or that of the only profile": {toolsBy(last), noSystem, survey, to(2), targets("generation 2 of the profile tools"), choosesParts(false)},
		"it has added the profile":    {broughtBy(last), toolsBy(last), newTools, survey, goesTo(3), takesTools(false), announces("they stay: the profile tools on web")},
		"the profile can't be read":   {broughtBy(last), unreadableTools, survey, goesTo(3), says("could not be read")},
		"nor on a host that stays":    {broughtBy(older), unreadableTools, dbHas(last), survey, stays, says("could not be read")},
		"nor without a system":        {unreadableTools, noSystem, dbHas(last), survey, because(cause.UnfitProfile)},
		"another host has the change": {broughtBy(older), toolsBy(older), dbHas(last), survey, stays},
		"a lock is the system's":      {broughtBy(older), toolsBy(older), locked, survey, takesTools(false)},
		"unless there is none":        {toolsBy(older), noSystem, dbHas(last), locked, survey, takesTools(true)},
	}.run(t, unnamed, profile("tools"))
}

func TestUndoingARunThatTheHostsShow(t *testing.T) {
	const ours, theirs = "20260101T100000.000Z-1", "20260101T110000.000Z-2"
	named := func(name string) move {
		return func(w *world) {
			w.request.Undo = map[string]PastDeploy{}
			w.request.Evidence.Given = &lastchange.Attempt{ID: name}
		}
	}
	bare := all(named(ours), func(w *world) {
		w.request.Undo["web"] = PastDeploy{Parts: map[string]verdict.Reported{nodemap.SystemProfile: {ID: ours}}, Secrets: []string{"token"}}
		w.request.Evidence.Given.Time = today.Add(-2 * time.Hour)
	})
	bystanderHas := func(run host.RunRecord) move {
		return func(w *world) {
			other := *w
			other.in.Node = "db"
			broughtBy(run)(&other)
			w.request.Bystanders = []Plan{other.plan()}
		}
	}
	isUsageError := question("a usage error", func(w *world) bool { return w.request.LacksRun() })
	needsSurvey := question("needs a survey", func(w *world) bool { return w.request.NeedsSurvey() })
	depends := question("depends on the survey", func(w *world) bool { return w.plan().DependsOnSurvey() })
	rotated := question("rotated", func(w *world) string { return strings.Join(w.plan().Rotated(), " ") })
	newer := broughtBy(runOf(theirs, 1, 4, 0))
	situations{
		"by its name":                    {newer, named(theirs), needsSurvey(true), survey, goesTo(3), depends(false), isUsageError(false)},
		"a name that no host has":        {newer, named(ours), survey, refused(cause.UnknownRun, "have the run "+ours), subject(theirs), isUsageError(true), depends(true)},
		"no name and no report":          {newer, named(""), survey, refused(cause.UnknownRun, "has no report"), says(theirs)},
		"our last run is the newest":     {broughtBy(runOf(ours, 1, 4, 0)), bare, survey, goesTo(3), rotated("token")},
		"another run is newer":           {newer, bare, survey, refused(cause.NewerRun, "is not the last deploy"), isUsageError(false)},
		"on a host that ours left alone": {bystanderHas(runOf(theirs, 1, 0, 4)), bare, survey, refused(cause.NewerRun, "as db shows"), isUsageError(true)},
		"an earlier release's is newer":  {broughtBy(runOf(theirs, 1, 0, 0)), bare, survey, says("leave out --run"), omits(theirs), subject("")},
		"a host makes up a name":         {broughtBy(runOf("x; reboot", 1, 4, 0)), named(""), survey, because(cause.UnknownRun), omits("reboot")},
	}.run(t)
}

func TestAFailedRotationFollowsAllThatWentWell(t *testing.T) {
	in := Input{Request: &Request{}, Secrets: Secrets{OldSince: today.Add(-time.Hour)}}
	if failed := in.failedRotation(today); !failed.Time.After(today) {
		t.Errorf("it is dated %v, before its system", failed.Time)
	}
	in.Secrets.Rotations = []host.Change{{Run: &host.RunRecord{Time: today}}}
	if failed := in.failedRotation(time.Time{}); !failed.Time.After(today) {
		t.Errorf("it is dated %v, before a good rotation", failed.Time)
	}
}

func TestOnlyOneRunIsOfferedByItsName(t *testing.T) {
	first, second := runOf("20260101T100000.000Z-1", 2, 4, 4), runOf("20260101T110000.000Z-2", 1, 4, 4)
	deploys := []lastchange.Deploy{{RunRecord: first, Node: "a"}, {RunRecord: second, Node: "b"}, {RunRecord: first, Node: "c"}}
	if got := undoing(deploys); got != "a,b,c" {
		t.Errorf("offers %q", got)
	}
}
