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

func (t *Text) reach(r report.Reach) error {
	if len(r.LeftOut) > 0 {
		return t.say("", "--untrusted leaves out: %s", strings.Join(r.LeftOut, ", "))
	}
	var kinds, places []string
	for _, use := range r.Uses {
		if !use.Known || t.Verbose {
			kinds, places = append(kinds, use.Kind), append(places, use.Place)
		}
	}
	kinds, places = lists.Distinct(kinds), lists.Distinct(places)
	if len(places) == 0 {
		return nil
	}
	onlyOptions := slices.Equal(kinds, []string{"sets"})
	if more := len(places) - fewUses; more > 0 {
		places = append(places[:fewUses], fmt.Sprintf("%d more", more))
	}
	if onlyOptions {
		return t.say("", "using extra ssh options: %s", strings.ReplaceAll(strings.Join(places, ", "), "ssh option ", ""))
	}
	return t.say("", "the map can %s on this machine: %s\ndeploy-ssh check shows the details; --untrusted forbids it", describeUses(kinds), strings.Join(places, ", "))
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
