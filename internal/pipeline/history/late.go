package history

import (
	"iter"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// LateFailures returns each node's last late failure, unless a deploy of the node has succeeded since. The runs come newest first.
func LateFailures(runs iter.Seq[Run]) map[string]*report.LateFailure {
	failures, decided := map[string]*report.LateFailure{}, map[string]bool{}
	for run := range runs {
		for _, r := range run.Records {
			// Losing contact says nothing about the units and checks of an earlier failure.
			if late := r.LateFailure; late != nil && !decided[late.Node] && late.Verdict != verdict.Unknown {
				failures[late.Node], decided[late.Node] = late, true
			}
		}
		for _, r := range run.Results {
			if run.provesHealthy(r) {
				decided[r.Node] = true
			}
		}
	}
	return failures
}

// provesHealthy reports whether one of the run's results resolves an earlier late failure of its node.
func (r Run) provesHealthy(result report.Result) bool {
	finished := r.Summary != nil && !r.Summary.Interrupted // otherwise its watch may not have reached a conclusion
	activates := r.Goal == "switch" || r.Goal == "test"
	checkedNothing := result.Rollback && result.Verdict == verdict.Unchanged
	return finished && activates && !checkedNothing && result.Verdict.Good() && len(result.Only) == 0
}
