package history

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestForecast(t *testing.T) {
	// Runs are separated by semicolons, the newest first.
	for text, want := range map[string][2]int{
		"":                               {3, 0},
		"a:switched:old":                 {3, 1},
		"a:switched:new b:unchanged:old": {2, 1},
		"a:degraded:new; a:switched:new": {3, 1},
		"a:unchanged:old; a:switched:new x:switched:old": {3, 2},
		"a:switched:new; b:switched:new c:switched:old":  {1, 1},
	} {
		var runs []Run
		for results := range strings.SplitSeq(text, ";") {
			var run Run
			for _, result := range strings.Fields(results) {
				parts := strings.Split(result, ":")
				row := verdict.Verdict(parts[1]).Row()
				run.Results = append(run.Results, report.Result{Node: parts[0], Class: row.Class, HostChanged: row.HostChanged, Toplevel: parts[2], To: &host.Systems{}})
			}
			runs = append(runs, run)
		}
		if changing, before := Forecast(slices.Values(runs), map[string]string{"a": "new", "b": "new", "c": "new"}); [2]int{changing, before} != want {
			t.Errorf("%q: %d after %d, want %v", text, changing, before, want)
		}
	}
}
