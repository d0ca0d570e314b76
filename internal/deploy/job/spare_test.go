package job_test

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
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

func TestWhichHostsARollbackSpares(t *testing.T) {
	older, last := runOf("older", 9, 4, 14), runOf("newer", 1, 5, 15)
	shown := func(run host.RunRecord) move {
		return func(w *world) { w.Rollback.Survey.Runs = append(w.Rollback.Survey.Runs, run) }
	}
	reported := func(run host.RunRecord, changed ...string) move {
		return func(w *world) {
			w.Rollback.Reported = &job.ReportedRun{Attempts: []host.RunRecord{run}, Changed: map[string]job.PastDeploy{}}
			for _, node := range changed {
				w.Rollback.Reported.Changed[node] = job.PastDeploy{Parts: map[string]verdict.Reported{nodemap.SystemProfile: {ID: "last"}}}
			}
		}
	}
	stamped := func(revision host.Revision) move {
		run := last
		run.Commit = "b"
		return all(shown(run), func(w *world) {
			w.Host.Origins = []host.Origin{{System: system(4), Deployed: &host.Stamp{Revision: &revision}}}
		})
	}
	unread := func(node string) move {
		return func(w *world) { w.Rollback.Survey.Unread = []nodemap.Node{{Name: node}} }
	}
	pending := func(w *world) { w.Rollback.Survey.Pending = []host.RunRecord{older} }
	continues := func(w *world) { w.Rollback.Reported.Continues = true }
	repaired := recorded("repair", 4, 3, host.ForRollback)
	spared, hasLeft := all(is(verdict.Unchanged), says("if you name it")), all(is(verdict.Unchanged), says("already left"))
	situations{
		"another host shows a run that missed it": {broughtBy(older), shown(last), spared},
		"a retried rollback recalls that run":     {func(w *world) { w.Rollback.Recalled = []host.RunRecord{last} }, spared},
		"that run didn't select it":               {shown(runOf("newer", 1, 0, 15)), goesTo(3)},
		"that run has changed it":                 {broughtBy(last), shown(last), goesTo(3)},
		"only a retry has missed it":              {broughtBy(older), shown(runOf("older", 1, 4, 15)), goesTo(3)},
		"it has been deployed since":              {broughtBy(last), shown(older), goesTo(3)},
		"it got that revision earlier":            {broughtBy(runOf("older", 9, 4, 0)), shown(runOf("newer", 1, 4, 14)), goesTo(3)},
		"an earlier release brought that commit":  {stamped(host.Revision{Commit: "b"}), goesTo(3)},
		"or another commit":                       {stamped(host.Revision{Commit: "a"}), spared},
		"or uncommitted changes":                  {stamped(host.Revision{Commit: "b", Dirty: true}), spared},
		"a switch is under way":                   {shown(last), switching, omits("if you name it")},
		"its system has failed late":              {shown(last), failedLate(4), goesTo(3)},
		"and has passed a later watch":            {shown(last), failedLate(4), watched(4, host.WatchPassed), spared},
		"it is named":                             {shown(last), func(w *world) { w.Rollback.Unnamed = []string{"db"} }, goesTo(3)},
		"a spared host keeps its specialisation":  {shown(last), runsGUI(4), because(cause.Spared), activates(40)},

		"only the report has the run":        {reported(last, "db"), spared},
		"the hosts overrule the report":      {reported(last, "db"), shown(runOf("newer", 1, 0, 15)), goesTo(3)},
		"the reported run has changed it":    {reported(last, "web"), goesTo(3)},
		"the reported run changed no host":   {reported(last), refused("changed no host")},
		"but its own last deploy has failed": {reported(last), failedLate(4), goesTo(3)},
		"but the run before had missed it":   {reported(last), shown(older), spared},

		"a repeat of its revision changed no host": {broughtBy(older), reported(runOf("again", 1, 4, 14)), refused("changed no host")},
		"but that rollout was unfinished":          {broughtBy(older), reported(runOf("again", 1, 4, 14)), continues, goesTo(3)},

		"it has left a run that others have": {broughtBy(older), repaired, pending, hasLeft},
		"or may have":                        {broughtBy(older), repaired, unread("db"), hasLeft},
		"only the report says so":            {recorded("last", 3, 4, ""), repaired, reported(older, "web", "db"), pending, hasLeft},
		"all hosts of that run have left it": {broughtBy(older), repaired, unread("mail"), goesTo(2)},
		"it has not left the run":            {broughtBy(older), pending, goesTo(3)},
	}.run(t, func(w *world) { w.Rollback = &job.Rollback{Unnamed: []string{"web", "db"}, Survey: &job.Survey{}} })
}

func TestUndoingARunThatTheHostsShow(t *testing.T) {
	const ours, theirs = "20260101T100000.000Z-1", "20260101T110000.000Z-2"
	survey := func(w *world) {
		w.Rollback.Survey = job.NewSurvey([]*job.Plan{job.Decide(job.New(w.Options, w.node, false), w.Known)}, nil)
	}
	named := func(name string) move {
		return func(w *world) { w.Rollback.UndoByName(name, []nodemap.Node{w.node}) }
	}
	bare := all(named(ours), func(w *world) {
		w.Rollback.Unreported = false
		w.Rollback.LastRun = today.Add(-2 * time.Hour)
	})
	newer := broughtBy(runOf(theirs, 1, 4, 0))
	situations{
		"by its name":                {newer, named(theirs), survey, goesOn, goesTo(3)},
		"a name that no host has":    {newer, named(ours), survey, because(cause.UnknownRun), refused(theirs)},
		"no name and no report":      {newer, named(""), survey, because(cause.UnknownRun), refused(theirs)},
		"our last run is the newest": {broughtBy(runOf(ours, 1, 4, 0)), bare, survey, goesOn, goesTo(3)},
		"another run is newer":       {newer, bare, survey, because(cause.NewerRun), refused(theirs)},
		"that one has been undone":   {newer, recorded("repair", 4, 3, host.ForRollback), bare, survey, is(verdict.Unchanged)},
		"a host makes up a name":     {broughtBy(runOf("x; reboot", 1, 4, 0)), named(""), survey, because(cause.UnknownRun), omits("reboot")},
	}.run(t, rollback)
}
