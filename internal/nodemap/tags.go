package nodemap

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// UnknownTags describes each tag of a budget that no node has. It finds none while the tags of some nodes are unread.
func (m Map) UnknownTags(budget rollout.Budget) (problems []string) {
	if len(budget) == 0 || slices.ContainsFunc(m.Nodes, func(n Node) bool { return n.Unread }) {
		return nil
	}
	var known []string
	for _, n := range m.Nodes {
		known = lists.Union(known, n.Tags)
	}
	hint := "no node has `tags`"
	if len(known) > 0 {
		hint = "known: " + strings.Join(known, ", ")
	}
	for _, tag := range lists.Without(budget.Tags(), known) {
		problems = append(problems, fmt.Sprintf("no node has the tag %q (%s)", tag, hint))
	}
	return problems
}
