package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/google/go-cmp/cmp"
)

// Each host has one row on a terminal, the worst last. Nothing is cut off, and a broken host gets its commands.
func TestStatusHasOneRowForEachHost(t *testing.T) {
	of := func(node string, findings ...report.Finding) report.Status {
		st := report.Status{Node: node, Wanted: "/nix/store/a", Condition: report.Fine}
		st.Generation, st.Running, st.Label = 4, "/nix/store/a", "26.05"
		for _, f := range findings {
			st.Find(f.Condition, f.Text)
		}
		return st
	}
	db := of("db", report.Finding{Condition: report.Outdated, Text: "runs 25.11"}, report.Finding{Condition: report.Broken, Text: "failed: postgresql.service"})
	db.Add(report.Finding{Condition: report.Broken, Text: "db.service failed", Quote: "/nix/store/2pi4ia8fr09y4yw7w1s0nfshlwbzjdlq-db starting\nFATAL: could not write lock file \"postmaster.pid\": No space left on device"})
	db.FailedUnits = []string{"postgresql.service"}
	db.Commands = []report.Command{{Purpose: "look", Line: "deploy-ssh exec db --root -- journalctl -u postgresql -n 50"}}
	old := of("old", report.Finding{Condition: report.Outdated, Text: "runs " + strings.Repeat("long ", 12) + "end"})
	old.Drift, old.Notes = []string{"runs another system"}, []string{"saved its host key"}
	all := []report.Status{{Node: "gone", Verdict: verdict.Unreachable, Reason: "timed out"}, db, old, of("new", report.Finding{Condition: report.AwaitsReboot, Text: "new kernel"}), of("web")}
	want := `NODE  STATE         GEN  DETAILS
web   up to date    4    26.05
new   needs reboot  4    new kernel
old   outdated      4    runs long long long long long long long long long long
                         long long end
db    broken        4    db.service failed; failed: postgresql.service; outdated
  | …-db starting
  | FATAL: could not write lock file "postmaster.pid": No space left on device
  inspect  deploy-ssh exec db --root -- journalctl -u postgresql -n 50
gone  unreachable   -

old: note: saved its host key

gone  unreachable  timed out

1 of 5 nodes up to date, 1 to reboot, 1 outdated, 1 broken, 1 unreachable, in
0.0s
`
	if diff := cmp.Diff(want, statusTable(all, report.Summary{}, false, Layout{Width: 80})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestHostsWithTheSameTroubleShareTheirLines(t *testing.T) {
	var all []report.Status
	for _, node := range []string{"a", "b"} {
		st := report.Status{Node: node, Next: "Wait.", Commands: []report.Command{{Purpose: "compare", Line: "deploy-ssh plan " + node}}}
		st.Add(report.Finding{Condition: report.Broken, Text: "db.service failed", Quote: "one\ntwo"})
		all = append(all, st)
	}
	const want = `a     broken  -    db.service failed
  | one
  | two
b     broken  -    db.service failed, as above
  next     a, b: Wait.
  compare  deploy-ssh plan a b
`
	if got := statusTable(all, report.Summary{}, false, Layout{Width: 80}); !strings.Contains(got, want) {
		t.Error(got)
	}
}

func TestAHostThatWasNotComparedIsOnlySeen(t *testing.T) {
	if text := statusTable([]report.Status{{Node: "n", Condition: report.Fine}}, report.Summary{}, false, Layout{}); !strings.Contains(text, "1 node answered") || strings.Contains(text, "up to date") {
		t.Error(text)
	}
}

func TestStatusShowsTheGenerationThatRuns(t *testing.T) {
	for running, want := range map[string]int{"/2": 2, "/1": 1, "/failed": 0} {
		var st report.Status
		st.Running, st.Profile, st.Generation = running, "/2", 2
		st.Generations = []host.Generation{{Number: 1, System: "/1"}, {Number: 2, System: "/2"}}
		if got := runningGeneration(st); got != want {
			t.Errorf("a host that runs %s: got %d, want %d", running, got, want)
		}
	}
}
