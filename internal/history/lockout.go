package history

import (
	"maps"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Lockouts returns, by node, each result "no-login" or "unknown" after which no run has settled the host. One that
// has failed without a change settles nothing: whoever has cut the host off can let a probe pass.
func Lockouts(runs []Run) map[string]report.Result {
	last := map[string]report.Result{}
	for _, run := range runs {
		for _, r := range run.Results {
			idle := r.Verdict.Row().HostChanged == verdict.No && !r.Verdict.Good()
			if r.From != nil && !idle && r.Time.After(last[r.Node].Time) {
				last[r.Node] = r
			}
		}
	}
	maps.DeleteFunc(last, func(_ string, r report.Result) bool {
		return r.Verdict != verdict.NoLogin && r.Verdict != verdict.Unknown
	})
	return last
}
