package pipeline

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestRetried(t *testing.T) {
	lasts := []history.Last{
		{Node: "good", Verdict: verdict.Switched, Good: true},
		{Node: "cut"},
		{Node: "failed", Verdict: verdict.Locked},
		{Node: "other", Verdict: verdict.Unknown},
		{Node: "gone", Verdict: verdict.Unreachable},
	}
	nodes := []nodemap.Node{{Name: "new", Selected: true}, {Name: "other"}, {Name: "failed", Selected: true}, {Name: "cut", Selected: true}, {Name: "good", Selected: true}}
	left, notes := lastFailed(lasts, nodes)
	if diff := cmp.Diff([]string{"cut", "failed"}, left); diff != "" {
		t.Errorf("left to do (-want +got):\n%s", diff)
	}
	want := "retrying cut (cut off), failed (locked)\nnot retrying nodes that are no longer in the map: gone (unreachable)\nnot retrying nodes that have no recorded run with this goal: new"
	if diff := cmp.Diff(want, strings.Join(notes, "\n")); diff != "" {
		t.Errorf("notes (-want +got):\n%s", diff)
	}
	if left, notes := lastFailed(lasts[:1], nodes[4:]); left != nil || notes != nil {
		t.Errorf("where all went well: %q, %q", left, notes)
	}
}

func TestEffect(t *testing.T) {
	for _, tt := range []struct {
		a, b string
		same bool
	}{
		{"switch", "boot", true}, {"switch", "test", true}, {"", "switch", true},
		{"switch", "dry-activate", false}, {"switch", "build", false}, {"push", "build", false}, {"push", "push", true},
	} {
		if got := effect(tt.a) == effect(tt.b); got != tt.same {
			t.Errorf("%s and %s: %v, want %v", tt.a, tt.b, got, tt.same)
		}
	}
}

func TestCovers(t *testing.T) {
	head := func(text string) history.Head {
		goal, reboot, _ := strings.Cut(text, "+")
		return history.Head{Goal: goal, Reboot: reboot}
	}
	for _, tt := range []struct {
		run, other string
		want       bool
	}{
		{"switch", "switch", true}, {"switch", "test", true}, {"switch", "boot", true}, {"", "switch", true}, {"switch", "", true},
		{"test", "switch", false}, {"boot", "switch", false}, {"test", "boot", false}, {"boot", "test", false}, {"test", "", false}, {"test", "test", true},
		{"build", "build", true}, {"push", "push", true}, {"dry-activate", "dry-activate", true},
		{"boot+always", "boot", true}, {"boot", "boot+always", false}, {"switch+always", "boot+always", true}, {"boot+always", "switch+needed", true},
		{"switch+needed", "switch+needed", true}, {"switch+needed", "switch+always", false}, {"switch", "switch+needed", false},
		{"switch+never", "switch", false}, {"switch", "switch+never", true}, {"switch+never", "test", true},
	} {
		if got := covers(head(tt.run), head(tt.other)); got != tt.want {
			t.Errorf("%q covers %q: %v, want %v", tt.run, tt.other, got, tt.want)
		}
	}
}

// A successful run proves only what its goal includes.
func TestRetryable(t *testing.T) {
	d := Deployer{Dir: t.TempDir()}
	began := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	run := func(goal string, verdicts map[string]verdict.Verdict) {
		t.Helper()
		began = began.Add(time.Minute)
		w := history.NewWriter(filepath.Join(d.Dir, "reports"), history.Head{Verb: "apply", Map: "m", Goal: goal, Time: began})
		nodes := slices.Sorted(maps.Keys(verdicts))
		records := []report.Record{{Plan: &report.Plan{Nodes: nodes}}}
		for _, node := range nodes {
			v := verdicts[node]
			records = append(records, report.Record{Result: &report.Result{Node: node, Verdict: v, Class: v.Row().Class}})
		}
		for _, r := range append(records, report.Record{Summary: &report.Summary{}}) {
			if err := w.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	left := func(goal, want string) {
		t.Helper()
		runs, err := earlierRuns(d, "reports", history.Head{Verb: "apply", Map: "m", Goal: goal})
		if err != nil {
			t.Fatal(err)
		}
		var names []string
		for _, last := range history.Lasts(runs) {
			if !last.Good {
				names = append(names, last.Node)
			}
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: left to do are %q, want %q", goal, got, want)
		}
	}
	run("switch", map[string]verdict.Verdict{"db": verdict.Switched, "web": verdict.Unfinalized})
	run("test", map[string]verdict.Verdict{"db": verdict.Degraded, "web": verdict.Unchanged})
	left("switch", "db web")
	left("test", "db")
	run("boot", map[string]verdict.Verdict{"db": verdict.Staged, "web": verdict.Staged})
	left("switch", "db web")
	left("boot", "")
	run("", map[string]verdict.Verdict{"db": verdict.Unchanged, "web": verdict.Switched})
	left("switch", "")
	left("test", "")
}

func TestRetrySkipsNoHostThatADeployMayHaveCutOff(t *testing.T) {
	run := func(v verdict.Verdict, from *host.Systems) history.Run {
		return history.Run{Results: []report.Result{{Node: "a", Verdict: v, Class: v.Row().Class, HostChanged: v.Row().HostChanged, From: from}}}
	}
	seen := &host.Systems{}
	for name, tt := range map[string]struct {
		runs []history.Run
		skip bool
	}{
		"asleep":            {[]history.Run{run(verdict.Skipped, nil)}, true},
		"left as it was":    {[]history.Run{run(verdict.CopyFailed, seen)}, true},
		"repaired since":    {[]history.Run{run(verdict.Skipped, nil), run(verdict.Switched, seen), run(verdict.Unknown, seen)}, true},
		"never came back":   {[]history.Run{run(verdict.Unknown, seen)}, false},
		"the second retry":  {[]history.Run{run(verdict.Unreachable, nil), run(verdict.NoLogin, seen)}, false},
		"only probed since": {[]history.Run{run(verdict.CopyFailed, seen), run(verdict.Unknown, seen)}, false},
		"the deployer died": {[]history.Run{{Begun: map[string]bool{"a": true}}}, false},
	} {
		p := Pipeline{Loaded: Loaded{retried: tt.runs}}
		if got := p.maySkip(nodemap.Node{Name: "a", Optional: true}); got != tt.skip {
			t.Errorf("%s: may skip is %v", name, got)
		}
	}
}

func TestReportDir(t *testing.T) {
	for _, tt := range []struct {
		env   []string
		given string
		want  string
	}{
		{[]string{"HOME=/home/me", "XDG_STATE_HOME=/state"}, "", "/state/deploy-ssh"},
		{[]string{"HOME=/home/me", "XDG_STATE_HOME=relative"}, "", "/home/me/.local/state/deploy-ssh"},
		{[]string{"HOME=/home/me"}, "", "/home/me/.local/state/deploy-ssh"},
		{[]string{"HOME=/home/me"}, "reports", "/work/reports"},
		{nil, "/reports", "/reports"},
		{nil, "", ""},
	} {
		got, err := ReportDir(Deployer{Env: tt.env, Dir: "/work"}, tt.given)
		if got != tt.want || (err == nil) != (tt.want != "") {
			t.Errorf("%q %q: %s, %v; want %s", tt.env, tt.given, got, err, tt.want)
		}
	}
}
