package report

import (
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Group has the nodes with the same verdict, in list order.
type Group struct {
	Verdict verdict.Verdict `json:"verdict"`
	Nodes   []string        `json:"nodes"`
}

// GroupByVerdict groups the nodes that are not as wanted by verdict, in the order of their first nodes.
func GroupByVerdict(results []Result) []Group {
	var groups []Group
	for _, same := range GroupBy(results, func(r Result) verdict.Verdict { return r.Verdict }) {
		if v := same[0].Verdict; v.ExitCode() != verdict.ExitGood {
			groups = append(groups, Group{Verdict: v, Nodes: NodesOf(same)})
		}
	}
	return groups
}

func NodesOf(results []Result) []string {
	return lists.Map(results, func(r Result) string { return r.Node })
}

// GroupBy puts the items with the same key together, in the order of their first ones.
func GroupBy[T any, K comparable](items []T, keyOf func(T) K) [][]T {
	var groups [][]T
	places := map[K]int{}
	for _, item := range items {
		key := keyOf(item)
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], item)
	}
	return groups
}
