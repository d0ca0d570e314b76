package status

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

var carolsDeploy = &host.Stamp{Deployer: host.Deployer{User: "ci", Author: "Carol"}, Time: time.Unix(1e9, 0), Revision: &host.Revision{Commit: strings.Repeat("c", 40)}}

func byCarol(_ *Readings, h *host.Host) {
	h.Origins = []host.Origin{{System: h.Running, Deployed: carolsDeploy}}
}

func TestTheDeployBehindAFailedUnit(t *testing.T) {
	const named = "the last deploy changed app.service: revision cccccccc, by Carol on 2001-09-09 01:46 UTC"
	failedAfter := func(d time.Duration) string {
		return fmt.Sprint("failed-at ", app, " @", carolsDeploy.Time.Add(d).Unix(), "\n")
	}
	soon := failedAfter(time.Hour)
	for _, tt := range []struct {
		name           string
		host           change
		trouble        string
		edited         bool
		names, suggest bool
	}{
		{"an hour later", fails(app), soon, true, true, true},
		{"almost a day later", fails(app), failedAfter(23 * time.Hour), true, true, true},
		{"two days later", fails(app), failedAfter(48 * time.Hour), true, true, false},
		{"it had failed before", fails(app), failedAfter(-time.Minute), true, true, false},
		{"at an unknown time", fails(app), "failed-at app.service \n", true, true, false},
		{"the deploy has not changed it", fails(app), soon, false, false, false},
		{"it is a timer's job", all(fails(app), units(host.Unit{Name: app, TimerJob: true})), soon, true, true, false},
		{"it is ignored", all(fails(app), ignored), soon, true, false, false},
		{"it keeps crashing", crashes(app), soon + "looping app.service\n", true, true, true},
		{"it did so before the deploy", crashes(app), soon + "looping app.service\ncrashed-before app.service\n", true, true, false},
		{"it has crashed once", crashes(app), soon, true, false, false},
		{"a deploy is under way", all(fails(app), held), soon, true, false, false},
		{"a rollback has brought the system", all(fails(app), func(_ *Readings, h *host.Host) { h.Origins[0].RolledBack = carolsDeploy }), soon, true, false, false},
		{"there is no earlier system", all(fails(app), func(_ *Readings, h *host.Host) { h.Generations = h.Generations[2:] }), soon, true, false, false},
		{"the data is newer already", all(fails(app), remembers(host.Failure{Downgrades: map[string][]string{newSystem: {"app 4 → 3"}}})), soon, true, true, false},
	} {
		r := readingsOf(all(byCarol, tt.host)).WithTrouble(tt.trouble, strings.TrimSpace)
		if s := r.Suspicion(); len(s.Units) > 0 && tt.edited {
			if !slices.Equal(s.Systems, []string{newSystem, oldSystem}) {
				t.Errorf("%s: it compares %+v", tt.name, s)
			}
			r = r.WithEdits(Edits{LastIn: map[string]int{app: 0}})
		}
		got := text(Judge(r, call))
		if strings.Contains(got, named) != tt.names || strings.Contains(got, rollback) != tt.suggest {
			t.Errorf("%s:\n%s", tt.name, got)
		}
	}
}

func TestTheLastDeployIsComparedWithTheSystemThatItReplaced(t *testing.T) {
	const failed = "/nix/store/00000000000000000000000000000005-failed"
	found := func(running string) change {
		return func(_ *Readings, h *host.Host) {
			h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Deploy: running, System: newSystem, Before: host.Snapshot{Running: running}})
		}
	}
	for name, history := range map[string]change{
		"a failed system ran":   found(failed),
		"the deploy is a retry": all(found(failed), found(newSystem)),
		"it was deployed twice": all(found(oldest), found(failed)),
	} {
		if got := readingsOf(all(byCarol, fails(app), history)).Suspicion(); got.Systems[1] != failed {
			t.Errorf("%s: it compares %+v", name, got)
		}
	}
}

func TestWhichCommitsAreLookedUp(t *testing.T) {
	for name, tt := range map[string]struct {
		host change
		want int
	}{
		"another system":        {all(runsOld, byCarol), 1},
		"without an evaluation": {all(noEval, byCarol), 1},
		"the flake's system":    {byCarol, 0},
		"another tool's system": {runsOld, 0},
		"another profile":       {home(host.Profile{Package: "/home", Deployed: carolsDeploy}), 1},
		"the flake's profile":   {home(host.Profile{Package: newHome, Deployed: carolsDeploy}), 0},
	} {
		if got := readingsOf(tt.host).OtherDeploys(); len(got) != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWhatColleaguesHaveDone(t *testing.T) {
	frozen := func(_ *Readings, h *host.Host) {
		h.Freeze = &host.Freeze{By: carolsDeploy.Deployer, Time: carolsDeploy.Time, Reason: "slow"}
	}
	lacked := func(r *Readings, _ *host.Host) { r.LackedCommits = []string{carolsDeploy.Revision.Commit} }
	judgeAll(t, []situation{
		{"a newer commit", all(runsOld, byCarol, lacked), report.Outdated, []string{"runs revision cccccccc, by Carol", "your checkout lacks its commit cccccccc"}},
		{"a freeze", frozen, report.Fine, []string{"^fine: frozen by Carol", ": slow$"}},
		{"an unfinished deploy", all(bootsOld, tried, unproven), report.Broken, []string{deploy}},
		{"no deploy is offered to a frozen host", all(bootsOld, tried, unproven, frozen), report.Broken, []string{rollback, "!" + deploy}},
		{"the systems can't be compared", all(fails(app), func(r *Readings, _ *host.Host) { r.Edits.Failure = "no answer" }), report.Broken, []string{"note: could not find out which"}},
	})
}
