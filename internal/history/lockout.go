package history

import (
	"maps"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Lockouts returns, by node, each result "no-login" or "unknown" after which no run has reached the host.
func Lockouts(runs []Run) map[string]report.Result {
	last := map[string]report.Result{}
	for _, run := range runs {
		for _, r := range run.Results {
			if reached := r.From != nil; reached && r.Time.After(last[r.Node].Time) {
				last[r.Node] = r
			}
		}
	}
	maps.DeleteFunc(last, func(_ string, r report.Result) bool {
		return r.Verdict != verdict.NoLogin && r.Verdict != verdict.Unknown
	})
	return last
}
