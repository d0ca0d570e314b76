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
	var all []Last
	var ends []time.Time       // of each of them
	places := map[string]int{} // by node
	for _, run := range runs {
		results := map[string]report.Result{}
		for _, r := range run.Results {
			results[r.Node] = r
		}
		for _, node := range run.Nodes {
			last, end := Last{Node: node}, run.end()
			if r, ok := results[node]; ok {
				last.Verdict, last.Good, end = r.Verdict, r.Class == verdict.Good, r.Time
			}
			at, ok := places[node]
			switch {
			case !ok:
				places[node] = len(all)
				all, ends = append(all, last), append(ends, end)
			case end.After(ends[at]):
				all[at], ends[at] = last, end
			}
		}
	}
	return all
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
