package job_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func onGeneration(n int) host.Snapshot {
	return host.Snapshot{Running: system(n), Profile: system(n), Generation: n}
}

// recorded is a finished deploy or rollback of yesterday.
func recorded(id string, from, to int, purpose host.ChangePurpose) move {
	return func(w *world) {
		for _, step := range []host.ChangeStep{host.ChangeActivates, host.ChangeSetsDefault} {
			w.Host.Changes = append(w.Host.Changes, host.Change{
				Step: step, Generation: to, Deploy: id, System: system(to), Purpose: purpose, Before: onGeneration(from), Started: today.AddDate(0, 0, -1),
			})
		}
		all(runs(to), boots(to))(w)
	}
}

func watched(n int, state host.WatchState) move {
	return func(w *world) {
		w.Host.Changes = append(w.Host.Changes, host.Change{
			Step: host.ChangeKeeps, Purpose: host.ForWatch, Deploy: "watched", System: system(n), Watch: &host.WatchRecord{State: state, NewSystem: true},
		})
	}
}

// failedLate is the deploy of a generation whose watch has failed.
func failedLate(n int) move {
	return all(recorded("watched", n-1, n, ""), watched(n, host.WatchFailed))
}

var goesTo = question("target", func(p *job.Plan) int { return p.Destination.Generation })

func TestUndoingTheRunOfThisMorning(t *testing.T) {
	undo := func(secrets ...string) move {
		return func(w *world) {
			past := rollback.PastDeploy{Secrets: secrets, Parts: map[string]verdict.Reported{nodemap.SystemProfile: {ID: "morning", System: system(3)}}}
			w.Rollback = &rollback.Request{Undo: map[string]rollback.PastDeploy{"web": past}}
		}
	}
	deployed := recorded("morning", 1, 3, "")
	offers := question("offered", func(p *job.Plan) string { return fmt.Sprint(p.Rollbacks.Candidates()) })
	selects := question("the advice selects", (*job.Plan).UndoSelector)
	withTools := all(tools, func(w *world) { w.node.ProfilesOrder = []string{nodemap.SystemProfile, "tools"} })
	toolsCameFrom := func(before host.Snapshot) move {
		return func(w *world) {
			w.Rollback.Undo["web"].Parts["tools"] = verdict.Reported{System: system(12), From: before, To: host.Snapshot{Running: system(12)}}
		}
	}
	updatedTools := all(withTools, toolsCameFrom(onGeneration(11)))
	ranGUIOf := func(n int) move {
		return all(hasGUI(1), func(w *world) {
			w.Rollback.Undo["web"] = rollback.PastDeploy{Specialisation: new("gui"), Parts: map[string]verdict.Reported{
				nodemap.SystemProfile: {ID: "morning", System: system(3), From: onGeneration(n)},
			}}
		})
	}
	situations{
		"the host has what the run left":     {deployed, goesOn, goesTo(1), noNotes},
		"the earlier system has failed late": {failedLate(2), recorded("morning", 2, 3, ""), refused("failed when it was deployed"), offers("[]")},
		"a preview":                          {deployed, goal(job.GoalDryActivate), says("the target is generation 1")},
		"the run never reached it":           {dump, reboot(nodemap.RebootAlways), is(verdict.Unchanged), phases(""), says("has left no system")},
		"that hides no unusable host":        {notRoot, is(verdict.Unusable)},
		"it has been undone already":         {deployed, recorded("noon", 3, 1, host.ForRollback), is(verdict.Unchanged), says("already has the system")},
		"a colleague has deployed since":     {deployed, recorded("noon", 3, 4, ""), refused("since that run"), offers("[3]")},
		"it is further back already":         {recorded("morning", 3, 4, ""), recorded("noon", 4, 2, host.ForRollback), refused("since that run"), offers("[]")},
		"the earlier generation is deleted":  {deployed, func(w *world) { w.Host.Generations = w.Host.Generations[1:] }, refused("not among its generations"), offers("[]")},
		"the run has replaced secrets":       {deployed, newPassword, undo("password", "of-sops"), says("bring them back: password;")},
		"it has updated a profile too":       {deployed, updatedTools, health, does("checks copy switch finalize tools health review"), selects("")},
		"it has updated only the profile":    {updatedTools, does("copy tools review")},
		"it has left the profile alone":      {deployed, withTools, does("copy switch finalize review")},
		"it has updated only the second one": {updatedTools, func(w *world) {
			w.node.Profiles = append([]nodemap.Profile{{Name: "home"}}, w.node.Profiles...)
			w.Host.Profiles = append(w.Host.Profiles, host.Profile{Name: "home", Package: system(21)})
		}, does("copy tools review")},
		"the profile can't be read":            {deployed, withTools, func(w *world) { w.Host.Profiles = nil }, refused("can't be read"), selects("")},
		"it has installed the profile":         {deployed, withTools, toolsCameFrom(host.Snapshot{}), does("copy switch finalize review"), says("so it stays")},
		"that was all that it did":             {withTools, noSystem, toolsCameFrom(host.Snapshot{}), refused("had no generation before")},
		"the profile's earlier one is deleted": {deployed, withTools, toolsCameFrom(onGeneration(10)), because(cause.NotUndone), selects("web.tools")},
		"the map has lost the profile":         {deployed, toolsCameFrom(onGeneration(11)), says("map no longer has it")},
		"a plain rollback has the same target": {recorded("morning", 2, 3, ""), recorded("noon", 3, 2, host.ForRollback), recorded("evening", 2, 4, ""), offers("[2]"), selects("")},
		"a specialisation ran before":          {deployed, ranGUIOf(1), activates(10)},
		"it was that of another system":        {deployed, ranGUIOf(3), activates(1)},
		"it has updated two profiles": {updatedTools, func(w *world) {
			home := w.Host.Profiles[0]
			home.Name = "home"
			w.node.Profiles, w.Host.Profiles = append(w.node.Profiles, nodemap.Profile{Name: "home"}), append(w.Host.Profiles, home)
			w.Rollback.Undo["web"].Parts["home"] = w.Rollback.Undo["web"].Parts["tools"]
		}, does("copy tools home review")},
		"it was cut off after the secrets": {oldSecretsOf(4), does("secrets restart review"), omits("already has the system")},
	}.run(t, undo())
}

func TestAfterAColleaguesRollback(t *testing.T) {
	ours := func(w *world) {
		w.Rollback, w.FirstProbe = &rollback.Request{Started: today.Add(-time.Minute)}, new(w.Host)
	}
	probedAt := func(offset time.Duration) move {
		return func(w *world) { w.Host.Changes[1].Probed = today.Add(offset) }
	}
	joined := question("joined", func(p *job.Plan) bool { return !p.Rollbacks.Joined().IsZero() })
	joins, goesFurther := all(goesTo(3), joined(true), says("at the same time")), all(goesTo(2), joined(false))
	stampedAt := func(offset time.Duration) move {
		return func(w *world) {
			w.Host.Origins = []host.Origin{{System: system(3), RolledBack: &host.Stamp{Time: today.Add(offset)}}}
		}
	}
	situations{
		"it ended before ours began":          {ours, probedAt(-time.Hour), goesFurther},
		"we have waited for its lock":         {ours, func(w *world) { w.FirstProbe.Hold = &host.Hold{Run: "theirs"} }, joins},
		"we have waited for another lock":     {ours, func(w *world) { w.FirstProbe.Hold = &host.Hold{Run: "third"} }, goesFurther},
		"it came after our first probe":       {ours, func(w *world) { w.FirstProbe.Changes = nil }, joins},
		"we have met it on another host":      {ours, func(w *world) { w.OtherRollbacks = []time.Time{w.Host.Changes[1].Started} }, joins},
		"a deploy brings the bad system back": {func(w *world) { w.node.Toplevel = storepath.MustParse(system(4)) }, goesOn, says("was rolled back on this host")},
		"a deploy brings a fix":               {noNotes},
		"it ended while we evaluated":         {ours, stampedAt(-time.Second), joins},
	}.run(t, recorded("theirs", 4, 3, host.ForRollback))
}
