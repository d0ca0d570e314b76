package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// ordered sets the Awaits of the nodes, and moves each node in front of the first one that depends on it. Otherwise
// the order stays.
func ordered(source string, nodes []nodemap.Node) (sorted []nodemap.Node, problems []Problem) {
	const unseen, open, done = 0, 1, 2
	state := make([]int, len(nodes))
	var visit func(i int, path []string)
	visit = func(i int, path []string) {
		n := &nodes[i]
		wrong := func(text string) {
			problems = append(problems, Problem{Source: source, Path: schema.Location([]string{"nodes", n.Name, "dependsOn"}), Text: text})
		}
		path = append(path, n.Name)
		if state[i] == open {
			wrong(fmt.Sprintf("nodes depend on each other (%s); remove one of these dependencies", strings.Join(path[slices.Index(path, n.Name):], " → ")))
		}
		if state[i] != unseen {
			return
		}
		state[i] = open
		var awaits []string
		for _, j := range dependencies(nodes, i, wrong) {
			visit(j, path)
			awaits = append(append(awaits, nodes[j].Awaits...), nodes[j].Name)
		}
		n.Awaits = append(n.Awaits, lists.Distinct(awaits)...)
		state[i], sorted = done, append(sorted, *n)
	}
	for i := range nodes {
		visit(i, nil)
	}
	return sorted, problems
}

// dependencies are the places of the other nodes that the dependsOn of one selects.
func dependencies(nodes []nodemap.Node, of int, wrong func(string)) (places []int) {
	if len(nodes[of].DependsOn) == 0 {
		return nil
	}
	selectors, err := nodemap.ParseSelectors(strings.Join(nodes[of].DependsOn, ","))
	if err != nil {
		wrong(err.Error())
		return nil
	}
	matched, unmatched := nodemap.Matching(nodes, selectors, true)
	for _, selector := range unmatched {
		wrong(nodemap.Unmatched(selector, true, nodes))
	}
	for i := range nodes {
		if matched[i] && i != of {
			places = append(places, i)
		}
	}
	return places
}
