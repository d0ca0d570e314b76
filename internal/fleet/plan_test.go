package fleet

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestNextGeneration(t *testing.T) {
	for _, tt := range []struct {
		name            string
		profile         string
		present, newest int
		newestSystem    string
		want            int
	}{
		{"a new system", "/old", 7, 7, "/old", 8},
		{"after a rollback", "/old", 5, 7, "/other", 8},
		{"the profile leads there", newSystem, 7, 7, newSystem, 7},
		{"the newest generation is it", "/old", 5, 7, newSystem, 7},
		{"the first one", "", 0, 0, "", 1},
	} {
		h := host.Host{}
		h.Profile, h.Generation = tt.profile, tt.present
		got := nextGeneration(h, closure.Survey{Newest: tt.newest, NewestSystem: tt.newestSystem}, newSystem)
		if got != tt.want {
			t.Errorf("%s: %d, want %d", tt.name, got, tt.want)
		}
	}
}

// A plan lists the actions of the phases that a deploy would run.
func TestActions(t *testing.T) {
	h := func(change func(*host.Host)) host.Host {
		h := host.Host{Valid: true}
		h.Running, h.Profile, h.BootEntry, h.Loader = newSystem, "/old", "/old", "grub"
		change(&h)
		return h
	}
	for _, tt := range []struct {
		name string
		host host.Host
		want string
	}{
		{"elsewhere", h(func(h *host.Host) { h.Running, h.Valid = "/old", false }), "[copy activate boot-entry]"},
		{"pushed", h(func(h *host.Host) { h.Running = "/old" }), "[activate boot-entry]"},
		{"not finalized", h(func(*host.Host) {}), "[boot-entry]"},
		{"not finished", h(func(h *host.Host) { h.Lists = []string{"start-list"} }), "[activate boot-entry]"},
		{"locked", h(func(h *host.Host) { h.LockHolder = "pid 1" }), "[activate boot-entry]"},
	} {
		d := &deployment{access: access{fleet: &Fleet{Goal: GoalSwitch}, host: tt.host}}
		d.node.Toplevel = storepath.MustParse(newSystem)
		d.phases = phasesOf(d)
		if got := fmt.Sprint(d.actions()); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestHostWarnings(t *testing.T) {
	well := host.Host{}
	well.Running, well.Profile, well.BootEntry, well.Loader = "/a", "/a", "/a", "grub"
	if got := (&deployment{access: access{host: well}}).hostWarnings(); got != nil {
		t.Errorf("of a host that is well: %q", got)
	}
	ill := well
	ill.Lists, ill.BootEntry, ill.Unproven = []string{"start-list"}, "/b", &host.Activation{Systems: []string{"/a"}}
	ill.Runs = []host.Run{{ID: "x", Name: "test", State: "running", System: "/c"}, {ID: "y", Name: "boot", State: "ended"}}
	want := []string{
		"another deploy is under way: run x, test of /c",
		"a switch was not finished (start-list)",
		"the last activation did not end well, or nobody saw its end",
		"the host does not boot what it runs",
	}
	if diff := cmp.Diff(want, (&deployment{access: access{host: ill}}).hostWarnings()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestPlanOfAHostThatSaysTooMuch(t *testing.T) {
	toplevel := system(t, "new")
	for _, fact := range []string{"open-step", "failed", "list"} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "loud honest")
			var lines []string
			for i := range 1000 {
				lines = append(lines, fmt.Sprint(fact, " ", i, strings.Repeat("<", 1000))) // JSON has six bytes for each
			}
			s.nodes["loud"].says = strings.Join(lines, "\n")
			f.Copier.Runner = emptyStore{}
			all := s.plan(t.Context(), f, nodes, nil, PlanOptions{Fits: planfile.Fits})
			if text, err := json.Marshal(all); err != nil || len(text) > 10_000 || all[0].Verdict != verdict.Refused || all[1].Verdict != "" {
				t.Fatalf("%s: %d bytes, the verdicts %q and %q, error %v", fact, len(text), all[0].Verdict, all[1].Verdict, err)
			}

			s, f, nodes = siteOf(t, toplevel, "loud honest")
			f.Planned = map[string]report.Planned{"loud": all[0], "honest": all[1]}
			results := s.apply(t.Context(), f, nodes, nil)
			if results[1].Verdict != verdict.Switched || results[0].Verdict != verdict.Stale || s.nodes["loud"].runs == toplevel {
				t.Errorf("%s: the apply ended %q for the honest host and %q for the other", fact, results[1].Verdict, results[0].Verdict)
			}
		})
	}
}
