package screen

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// NodeSpans names nodes. Three or more whose numbers follow each other become "web1 to web12".
func NodeSpans(nodes []string) string {
	type numbered struct {
		name, stem string
		number     int
	}
	var all []numbered
	first := map[string]int{}
	for i, name := range nodes {
		stem := strings.TrimRight(name, "0123456789")
		number, err := strconv.Atoi(name[len(stem):])
		if err != nil {
			stem, number = name, -2
		}
		if _, ok := first[stem]; !ok {
			first[stem] = i
		}
		all = append(all, numbered{name, stem, number})
	}
	slices.SortStableFunc(all, func(a, b numbered) int { return cmp.Or(first[a.stem]-first[b.stem], cmp.Compare(a.number, b.number)) })
	var words []string
	for i := 0; i < len(all); i++ {
		last := i
		for last+1 < len(all) && all[last+1].stem == all[i].stem && all[last+1].number == all[last].number+1 {
			last++
		}
		if words = append(words, all[i].name); last-i >= 2 {
			words[len(words)-1] += " to " + all[last].name
			i = last
		}
	}
	return strings.Join(words, ", ")
}

// DefaultWidth is the width of text that does not go to a terminal.
const DefaultWidth = 80

// NamedSystem is a system's name, followed by its label unless the name ends with it.
func NamedSystem(toplevel, label string) string {
	name := report.SystemName(toplevel)
	if label == "" || strings.HasSuffix(name, label) {
		return name
	}
	return name + " (" + label + ")"
}
