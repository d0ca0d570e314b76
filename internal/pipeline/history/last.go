package history

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// LastToShow returns the newest of the runs, which are [Heads] and not empty. But a successful run of `secrets` doesn't hide a
// failed deploy before it.
func LastToShow(dir string, heads []Run) (Run, error) {
	deploy := slices.IndexFunc(heads, func(r Run) bool { return r.Verb != "secrets" })
	if deploy <= 0 {
		return heads[0], nil
	}
	runs, err := Load(dir, heads[0], heads[deploy])
	if len(runs) == 2 && runs[0].succeeded() && !runs[1].succeeded() {
		return heads[deploy], err
	}
	return heads[0], err
}

func (r Run) succeeded() bool {
	hasFailed := func(result report.Result) bool { return result.Verdict.ExitCode() != 0 }
	return r.Summary != nil && !r.Summary.Interrupted && !slices.ContainsFunc(r.Results, hasFailed)
}
