package screen

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// fewUses is how many places a run names.
const fewUses = 3

// describeUses says what these kinds of use amount to. A command can do everything else too.
func describeUses(kinds []string) string {
	if slices.Contains(kinds, "runs") {
		return "run commands"
	}
	words := map[string]string{"writes": "write files", "reads": "read files", "sets": "set ssh options"}
	all := lists.Map(kinds, func(kind string) string { return words[kind] })
	return strings.Join(all, " and ")
}

func (t *Text) reach(r report.Reach) {
	uses := lists.Filter(r.Uses, func(use report.Use) bool { return !use.Known || t.Verbose })
	kinds := lists.Distinct(lists.Map(uses, func(use report.Use) string { return use.Kind }))
	places := lists.Distinct(lists.Map(uses, func(use report.Use) string { return use.Place }))
	if more := len(places) - fewUses; more > 0 {
		places = append(places[:fewUses], fmt.Sprintf("%d more", more))
	}
	switch {
	case len(r.LeftOut) > 0:
		t.say("", "--untrusted leaves out: %s", strings.Join(r.LeftOut, ", "))
	case slices.Equal(kinds, []string{"sets"}):
		t.say("", "using extra ssh options: %s", strings.ReplaceAll(strings.Join(places, ", "), "ssh option ", ""))
	case len(places) > 0:
		t.say("", "the map can %s on this machine: %s\ndeploy-ssh check shows the details; --untrusted forbids it", describeUses(kinds), strings.Join(places, ", "))
	}
}

// SameSystem takes the place of "up to date" where only the system was compared.
const SameSystem = "same system"

// Matching describes nodes without a difference, to follow their number.
func Matching(leftOut []string) string {
	if len(leftOut) > 0 {
		return "with the " + SameSystem
	}
	return "up to date"
}
