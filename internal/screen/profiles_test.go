package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/google/go-cmp/cmp"
)

func TestGenerationsFit(t *testing.T) {
	made, commit := time.Date(2026, 11, 6, 10, 0, 0, 0, time.UTC), strings.Repeat("1a2b", 10)
	all := []report.Generation{
		{Number: 9, Time: made, Version: "25.11.20260101.0123abc", Kernel: "6.12.1"},
		{Number: 10, Time: made, Version: "26.05.20260712.0123abc", Kernel: "6.12.40", Revision: commit + "-dirty", Boots: true, Runs: true,
			Deployed: &host.Stamp{Deployer: host.Deployer{User: "ann", Author: "Ann Example-Person"}}},
	}
	for width, want := range map[int]string{
		80: `GEN  DATE (UTC)        VERSION         KERNEL   REVISION   BY
9    2026-11-06 10:00  25.11.20260101  6.12.1   -          -
10   2026-11-06 10:00  26.05.20260712  6.12.40  1a2b1a2b+  Ann  runs and boots
+ with uncommitted changes
`,
		70: `GEN  DATE (UTC)        VERSION         KERNEL   REVISION   BY
9    2026-11-06 10:00  25.11.20260101  6.12.1   -          -
10   2026-11-06 10:00  26.05.20260712  6.12.40  1a2b1a2b+  Ann
     └ runs and boots
+ with uncommitted changes
`,
		120: `GEN  DATE (UTC)        VERSION                 KERNEL   REVISION        BY
9    2026-11-06 10:00  25.11.20260101.0123abc  6.12.1   -               -
10   2026-11-06 10:00  26.05.20260712.0123abc  6.12.40  1a2b1a2b-dirty  Ann Example-Person  runs and boots
`,
	} {
		if diff := cmp.Diff(want, generationTable(all, width)); diff != "" {
			t.Errorf("%d columns (-want +got):\n%s", width, diff)
		}
	}
	long := strings.Repeat("x\x1b\n", 50)
	all = append(all, report.Generation{Number: 12345, Time: made, Version: long, Kernel: long, Revision: long})
	if text := generationTable(all, 80); Height(text, 80) != 6 || strings.Contains(text, "\x1b") {
		t.Errorf("long texts:\n%s", text)
	}
}
