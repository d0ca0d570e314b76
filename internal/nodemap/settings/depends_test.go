package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// In the words of these tests, "b<a" depends on a, and each node has its first letter as a tag.
func TestOrdered(t *testing.T) {
	for nodes, want := range map[string]string{
		"c b a":             "c b a",
		"a b<r c r":         "a r b<r c",
		"a<b b<c c":         "c b<c a<c<b",
		"a<b<c b<d c<d d":   "d b<d c<d a<d<b<c",
		"w<@d d2 d1":        "d2 d1 w<d2<d1",
		"me<* a b":          "a b me<a<b",
		"x<a a<b b<a":       "map nodes.a.dependsOn: nodes depend on each other (a → b → a); remove one of these dependencies",
		"web<ruoter router": `map nodes.web.dependsOn: "ruoter" selects no node; did you mean "router"?`,
	} {
		var all []nodemap.Node
		for _, word := range strings.Fields(nodes) {
			parts := strings.Split(word, "<")
			all = append(all, nodemap.Node{Name: parts[0], Tags: []string{word[:1]}, DependsOn: parts[1:]})
		}
		sorted, problems := ordered("map", all)
		var words []string
		for _, n := range sorted {
			words = append(words, strings.Join(append([]string{n.Name}, n.Awaits...), "<"))
		}
		got := strings.Join(words, " ")
		if problems != nil {
			got = fmt.Sprint(Err(problems))
		}
		if got != want {
			t.Errorf("%s: %s, want %s", nodes, got, want)
		}
	}
}
