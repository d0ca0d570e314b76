package screen

import (
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/google/go-cmp/cmp"
)

// With --verbose, status describes also a host that is as wanted, and lists every generation.
func TestVerboseStatus(t *testing.T) {
	made := time.Date(2026, 11, 6, 10, 0, 0, 0, time.UTC)
	st := report.Status{Node: "web", Wanted: "/nix/store/a", Host: host.New()}
	st.Systems = host.Systems{Running: "/nix/store/a", Profile: "/nix/store/a", BootEntry: "/nix/store/a"}
	st.Booted = "/nix/store/b"
	for n := range 7 {
		st.Generations = append(st.Generations, host.Generation{Number: n + 1, Time: made, System: fmt.Sprintf("/nix/store/%c", 'g'-rune(n))})
	}
	if lines := statusLines(st, false); lines != nil {
		t.Errorf("of a host as wanted: %q", lines)
	}
	want := []string{
		"generation 7 of 2026-11-06 10:00 UTC: a (target, runs, boots)", "generation 6 of 2026-11-06 10:00 UTC: b", "generation 5 of 2026-11-06 10:00 UTC: c",
		"generation 4 of 2026-11-06 10:00 UTC: d", "generation 3 of 2026-11-06 10:00 UTC: e", "generation 2 of 2026-11-06 10:00 UTC: f", "generation 1 of 2026-11-06 10:00 UTC: g",
		"running: /nix/store/a", "booted: /nix/store/b", "profile: /nix/store/a", "boot entry: /nix/store/a", "target: /nix/store/a",
	}
	if diff := cmp.Diff(want, statusLines(st, true)); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}
