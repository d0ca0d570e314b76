package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

func TestHistoryShowsWhenAChangeLastReachedAHost(t *testing.T) {
	began := time.Date(2027, 1, 4, 9, 2, 0, 0, time.UTC)
	for later, want := range map[time.Duration]string{time.Second: "db, web\n\n", 96 * time.Hour: "last on 2027-01-08 09:02"} {
		hosts := []timeline.Outcome{{Node: "db", Result: "switched", Time: began.Add(later)}, {Node: "web", Result: "switched", Time: began}}
		history := report.FleetHistory{Changes: []timeline.Change{{Time: began, Kind: timeline.OtherTool, Hosts: hosts}}}
		if got := historyText(history, report.Summary{}, Layout{Width: 80}); !strings.Contains(got, want) || !strings.Contains(got, "\n2027-01-04 09:02") {
			t.Errorf("%v later:\n%s", later, got)
		}
	}
}

func TestHistoryRows(t *testing.T) {
	a, b := strings.Repeat("a", 40), strings.Repeat("b", 40)
	const run = "20270104T090200.000Z-1"
	ann, job := host.Deployer{User: "ann"}, host.Deployer{User: "runner", Actor: "bob", CI: true, Link: "https://ci/1"}
	rerun := job
	rerun.Link = "https://ci/2"
	subjects := map[string]string{a: "Raise\x1b the cache", a + "-dirty": "Raise the cache"}
	for want, c := range map[string]timeline.Change{
		`bob (CI) aaaaaaaa x: web "Raise\x1b the cache"`:                             {Kind: timeline.Deploy, By: []host.Deployer{job, rerun}, Revisions: []string{a}, Runs: []string{run}},
		"ann bbbbbbbb x: web":                                                        {Kind: timeline.Deploy, By: []host.Deployer{ann}, Revisions: []string{b}},
		"- " + run + ` x: web uncommitted changes on aaaaaaaa "Raise the cache"`:     {Kind: timeline.Deploy, Revisions: []string{a + "-dirty"}, Runs: []string{run}},
		"- " + run + " x: web continued by later":                                    {Kind: timeline.Deploy, Runs: []string{run, "later"}},
		"- back to bbbbbbbb x: web":                                                  {Kind: timeline.Rollback, Revisions: []string{b}},
		`- rollback x: web to aaaaaaaa "Raise\x1b the cache" to bbbbbbbb`:            {Kind: timeline.Rollback, Revisions: []string{a, b}},
		"another tool - x: web from bbbbbbbb":                                        {Kind: timeline.OtherTool, Revisions: []string{b}},
		`ann freeze x: web "orders get lost\n2027-01-04 09:02 bob lift lifted: web"`: {Kind: timeline.Freeze, By: []host.Deployer{ann}, Reason: "orders get lost\n2027-01-04 09:02 bob lift lifted: web"},
	} {
		c.Subjects = subjects
		c.Hosts = []timeline.Outcome{{Node: "web", Result: "x"}}
		text := historyText(report.FleetHistory{Changes: []timeline.Change{c}}, report.Summary{}, Layout{Width: 80})
		table, _, _ := strings.Cut(text, "\n\n")
		_, row, _ := strings.Cut(table, "00:00")
		if got := strings.Join(strings.Fields(row), " "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
