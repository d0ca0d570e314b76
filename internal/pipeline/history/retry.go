package history

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Last is what the reports say about the last deploy of a node.
type Last struct {
	Node string
	// Verdict is empty when the run was cut off before it had one.
	Verdict verdict.Verdict
	Good    bool
	// Unwatched says that the deploy succeeded, but the run was cut off before the end of its watch.
	Unwatched bool
}

// LeftUndone returns the run without the nodes that it deployed successfully. Use it for a
// run with a lesser goal than the next one: its successes don't prove that nothing is left
// to do, but its failures count.
func (r Run) LeftUndone() Run {
	r.Nodes = slices.DeleteFunc(slices.Clone(r.Nodes), func(node string) bool {
		return slices.ContainsFunc(r.Results, func(result report.Result) bool { return result.Node == node && result.Class == verdict.Good })
	})
	return r
}

// Lasts returns the last deploy of each node in the runs, which are given newest first. A
// run of a few nodes says nothing about the others, so each node has a last run of its own.
// If runs overlapped, the one that worked on the node last counts. The nodes come in the
// order of the newest run, then of those before.
func Lasts(runs []Run) []Last {
	var order []string
	deploys := map[string][]report.Result{}
	for _, run := range runs {
		results := map[string]report.Result{}
		for _, r := range run.Results {
			r.Watched = r.Watched && (run.Summary == nil || run.Summary.Interrupted)
			results[r.Node] = r
		}
		for _, node := range run.Nodes {
			r, ok := results[node]
			if !ok {
				r.Time = run.end()
			}
			if deploys[node] == nil {
				order = append(order, node)
			}
			deploys[node] = append(deploys[node], r)
		}
	}
	var all []Last
	for _, node := range order {
		r := decisive(deploys[node])
		all = append(all, Last{Node: node, Verdict: r.Verdict, Good: r.Class == verdict.Good, Unwatched: r.Class == verdict.Good && r.Watched})
	}
	return all
}

// decisive is the last of a node's results, unless that has left out profiles with which an earlier one has failed.
func decisive(results []report.Result) report.Result {
	slices.SortStableFunc(results, func(a, b report.Result) int { return b.Time.Compare(a.Time) })
	var mended []string
	for _, r := range results {
		left := slices.ContainsFunc(r.Only, func(name string) bool { return !slices.Contains(mended, name) })
		if len(r.Only) == 0 || left && r.Class != verdict.Good {
			return r
		}
		mended = append(mended, r.Only...)
	}
	return results[0]
}

// end is the time of the run's last record about a node.
func (r Run) end() time.Time {
	end := r.Time
	for _, record := range r.Records {
		at := time.Time{}
		switch {
		case record.Announce != nil:
			at = record.Announce.Time
		case record.Phase != nil:
			at = record.Phase.Time
		case record.Result != nil:
			at = record.Result.Time
		}
		if at.After(end) {
			end = at
		}
	}
	return end
}
