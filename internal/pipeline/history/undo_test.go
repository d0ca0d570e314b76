package history

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// applied is a run of a commit, which is one letter, with + if it is dirty, or empty. Each node is "NAME SYSTEM VERDICT".
func applied(commit string, nodes ...string) Run {
	run := Run{Head: Head{Verb: "apply", Goal: "switch"}}
	if commit != "" {
		run.Revision = &host.Revision{Commit: strings.Repeat(commit[:1], 40), Dirty: len(commit) > 1}
	}
	for _, node := range nodes {
		words := strings.Fields(node)
		v := verdict.Verdict(words[2])
		run.Nodes = append(run.Nodes, words[0])
		run.Results = append(run.Results, report.Result{Node: words[0], Toplevel: words[1], Verdict: v, HostChanged: v.Row().HostChanged})
	}
	return run
}

func TestLastAttempt(t *testing.T) {
	as := func(verb, goal string, run Run) Run {
		run.Verb, run.Goal = verb, goal
		return run
	}
	good, dead := applied("", "a 1 switched", "b 1 skipped"), applied("", "a 2 unreachable", "b 2 not-started")
	canary, updated := applied("", "a 2 degraded", "b 2 not-started"), applied("", "a 1 updated")
	rotation := as("secrets", "secrets", canary)
	profile := applied("", "a 1 switched")
	profile.Results[0].Profiles = []report.ProfileResult{{Name: "home", Verdict: verdict.Switched}}
	stayed := as("rollback", "switch", applied("", "a 1 unchanged"))
	stayed.Surveyed = []lastchange.Deploy{{Kind: lastchange.FailedRotation}}
	for name, c := range map[string]struct {
		runs                []Run
		counts, changedHost bool
	}{
		"no report":          {nil, false, false},
		"a good deploy":      {[]Run{good, dead}, false, false},
		"a dead canary":      {[]Run{dead, good}, true, false},
		"and a build":        {[]Run{as("apply", "build", good), dead}, true, false},
		"and good secrets":   {[]Run{as("secrets", "secrets", updated), dead}, true, false},
		"a failed canary":    {[]Run{canary}, true, true},
		"and its rollback":   {[]Run{as("rollback", "switch", good), canary}, true, true},
		"lost contact":       {[]Run{applied("", "a 2 unknown")}, true, true},
		"bad secrets":        {[]Run{rotation, good}, true, true},
		"that were restored": {[]Run{as("rollback", "switch", updated), rotation}, false, false},
		"or found restored":  {[]Run{stayed, rotation}, false, false},
		"or corrected":       {[]Run{as("secrets", "secrets", updated), rotation}, false, false},
		"a profile":          {[]Run{profile}, false, false},
	} {
		got := LastAttempt(slices.Values(c.runs))
		if (got != nil) != c.counts || (got != nil && got.ChangedHost != c.changedHost) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestSurveyOfAnEarlierRelease(t *testing.T) {
	var head Head
	err := json.Unmarshal([]byte(`{"surveyed":[{"id":"run","time":"2026-01-01T00:00:00Z","commit":"a","selected":"12345678"}]}`), &head)
	want := host.RunRecord{ID: "run", Time: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Commit: "a", Selected: "12345678"}
	if err != nil || !reflect.DeepEqual(head.Surveyed, []lastchange.Deploy{{RunRecord: want}}) {
		t.Errorf("%+v, %v", head.Surveyed, err)
	}
}

func TestChangedByARunThatWasCutOff(t *testing.T) {
	run := Run{Nodes: []string{"a", "b"}, Begun: map[string]bool{}}
	run.add(report.Record{Announce: &report.Announce{Node: "a", ID: "id", Toplevel: "/2", Profiles: []string{"home"}}})
	changed := run.Changed()
	if parts := changed["a"].Parts; len(changed) != 1 || parts["system"].System != "/2" || parts["home"].ID != "id" {
		t.Errorf("%+v", changed)
	}
}

func TestOtherRunsKeepTheDeploys(t *testing.T) {
	dir, count := t.TempDir(), map[string]int{}
	for i, goal := range append([]string{"switch"}, slices.Repeat([]string{"build", "secrets"}, MaxRuns+1)...) {
		write(t, dir, Head{Goal: goal, Time: time.Unix(int64(i), 0)}, []report.Record{announce("a")}).Close()
	}
	runs, err := Heads(dir)
	for _, run := range runs {
		count[run.Goal]++
	}
	if err != nil || !maps.Equal(count, map[string]int{"switch": 1, "build": MaxRuns, "secrets": MaxRuns}) {
		t.Errorf("%v, %v", count, err)
	}
}

func TestSameRevision(t *testing.T) {
	for name, c := range map[string]struct {
		first, second Run
		want          bool
	}{
		"one commit on other nodes":     {applied("a", "a 1 switched"), applied("a", "b 1 switched"), true},
		"one commit with other systems": {applied("a", "a 1 switched"), applied("a", "a 2 switched"), false},
		"two commits":                   {applied("a", "a 1 switched"), applied("b", "a 1 unchanged"), false},
		"committed meanwhile":           {applied("a+", "a 1 switched"), applied("b", "a 1 unchanged", "b 1 switched"), true},
		"an edit for one node":          {applied("", "a 1 switched", "b 1 switched"), applied("", "a 1 unchanged", "b 2 switched"), false},
		"an edit that doesn't evaluate": {applied("", "a 1 switched", "b 1 switched"), applied("", "a 1 unchanged", "b 1 eval-failed"), false},
		"nothing to compare":            {applied("", "a 1 switched"), applied("", "b 1 switched"), false},
	} {
		if got := c.first.SameRevision(c.second); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestAnInterruptedWatchIsRetried(t *testing.T) {
	for summary, want := range map[*report.Summary]bool{nil: true, {Interrupted: true}: true, {}: false} {
		run := Run{Nodes: []string{"a"}, Summary: summary, Results: []report.Result{{Node: "a", Class: verdict.Good, Watched: true}}}
		if got := Lasts([]Run{run})[0].Unwatched; got != want {
			t.Errorf("with the summary %+v: got %t", summary, got)
		}
	}
}
