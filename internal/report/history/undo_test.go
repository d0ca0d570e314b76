package history

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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

// missedBy names those of the nodes that the last deploy selected and didn't change.
func missedBy(last *job.ReportedRun, nodes ...string) string {
	return strings.Join(slices.DeleteFunc(nodes, func(node string) bool {
		selects := func(run host.RunRecord) bool { return run.Selects(node, nodemap.SystemProfile) }
		return last == nil || last.Changed[node].Parts != nil || !slices.ContainsFunc(last.Attempts, selects)
	}), " ")
}

func TestLastAttempted(t *testing.T) {
	as := func(verb, goal string, run Run) Run {
		run.Verb, run.Goal = verb, goal
		return run
	}
	both := func(commit string) Run { return applied(commit, "a 1 switched", "b 1 switched") }
	onlyA := func(commit string) Run { return applied(commit, "a 2 switched", "b 1 unchanged") }
	for name, c := range map[string]struct {
		runs []Run
		want string
	}{
		"no report":                {nil, ""},
		"a failed canary":          {[]Run{applied("", "a 2 degraded", "b 2 not-started"), both("")}, "b"},
		"a dead canary":            {[]Run{applied("", "a 2 unreachable", "b 2 not-started"), both("")}, "a b"},
		"lost contact":             {[]Run{applied("", "a 2 switched", "b 2 unknown")}, ""},
		"not selected":             {[]Run{applied("", "a 2 switched"), both("")}, ""},
		"unaffected":               {[]Run{onlyA("b"), both("a")}, "b"},
		"a run with nothing to do": {[]Run{applied("b", "a 1 unchanged", "b 1 unchanged"), both("a")}, ""},
		"a later build":            {[]Run{as("apply", "build", both("")), onlyA("")}, "b"},
		"a later rollback":         {[]Run{as("rollback", "switch", both("")), onlyA("")}, "b"},
		"good secrets":             {[]Run{as("secrets", "secrets", applied("", "a 1 updated", "b 1 unchanged")), both("")}, ""},
		"bad secrets":              {[]Run{as("secrets", "secrets", applied("", "a 1 degraded", "b 1 unchanged")), both("")}, "b"},
	} {
		if got := missedBy(LastAttempted(slices.Values(c.runs), nil), "a", "b"); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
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

func TestARetryBelongsToItsDeploy(t *testing.T) {
	first := applied("b", "a 2 switched", "b 2 unreachable", "c 1 unchanged")
	before := applied("a", "a 1 switched", "b 1 switched", "c 1 switched")
	names := func(m map[string]job.PastDeploy) string { return strings.Join(slices.Sorted(maps.Keys(m)), " ") }
	for _, c := range []struct {
		retry                   bool
		result, reached, missed string
	}{
		{true, "b 2 switched", "a b", "c"},
		{true, "b 2 unreachable", "a", "b c"},
		{false, "b 2 switched", "b", ""},
		{false, "b 2 unreachable", "", "b"},
	} {
		last := applied("b", c.result)
		last.Retry = c.retry
		runs := slices.Values([]Run{last, first, before})
		deploy := LastAttempted(runs, nil)
		reached, missed := names(deploy.Changed), missedBy(deploy, "a", "b", "c")
		if reached != c.reached || missed != c.missed {
			t.Errorf("%+v: reached %q, missed %q", c, reached, missed)
		}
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

func TestARunThatContinuesARollout(t *testing.T) {
	last := applied("b", "a 2 unchanged", "b 2 unreachable")
	retry := applied("b", "a 2 switched")
	retry.Retry = true
	for name, c := range map[string]struct {
		before Run
		want   bool
	}{
		"it had failed":          {applied("b", "a 2 switched", "b 2 unreachable"), true},
		"it had one node":        {applied("b", "a 2 switched"), true},
		"it was complete":        {applied("b", "a 2 switched", "b 2 switched"), false},
		"a retry completed it":   {retry, false},
		"it had changed nothing": {last, false},
		"another revision":       {applied("a", "a 2 switched", "b 1 unreachable"), false},
	} {
		if got := LastAttempted(slices.Values([]Run{last, c.before}), nil).Continues; got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
