package history

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func printed(node, text string) report.Record {
	return report.Record{Progress: &report.Progress{Time: began, Node: node, Phase: report.Switch, Text: text, FromHost: true}}
}

func TestEachHostHasItsLog(t *testing.T) {
	all := records()[:4]
	for range 18 {
		all = append(all, printed("noisy", strings.Repeat(" ", 1<<20)))
	}
	w := write(t, t.TempDir(), Head{Time: began}, append(all, printed("web1", "https://me:secret@example.org"), printed("web1", "\x1b[2J")))
	defer w.Close()
	text, _ := os.ReadFile(w.EndLog("web1"))
	if got := string(text); strings.Contains(got, "secret") || !strings.HasSuffix(got, "example.org\n12:00:00Z switch | \\x1b[2J\n") {
		t.Errorf("web1: %q", got)
	}
	text, _ = os.ReadFile(w.EndLog("noisy"))
	if len(text) < maxHostLog/2 || len(text) > maxHostLog || !strings.HasSuffix(string(text), "the end of each phase\n") {
		t.Errorf("noisy: %d bytes", len(text))
	}
	if path := w.EndLog("web2"); path != "" {
		t.Errorf("a silent host has %s", path)
	}
}

func TestLogsArePruned(t *testing.T) {
	for _, c := range []struct {
		runs int
		size int64
		left int // of the report and its folder
	}{{MaxRuns, 1, 2}, {MaxRuns, maxAllLogs + 1, 1}, {1, 1, 0}} {
		dir := t.TempDir()
		w := write(t, dir, Head{Time: began}, append(records()[:3], printed("web1", "x")))
		w.Close()
		if err := os.Truncate(w.EndLog("web1"), c.size); err != nil {
			t.Fatal(err)
		}
		err := prune(dir, kindDeploy, c.runs, MaxBytes)
		if left, _ := os.ReadDir(dir); err != nil || len(left) != c.left {
			t.Errorf("%+v: %v, %v", c, left, err)
		}
	}
}
