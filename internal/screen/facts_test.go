package screen

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// A host chooses the names and the values of a fact that prints JSON. None reaches the terminal as it is.
func TestFactsOfAHostileHost(t *testing.T) {
	const escape = `\u001b]0;title\u0007`
	fact := func(value string) report.Fact { return report.Fact{Name: "own", Value: json.RawMessage(value)} }
	for _, value := range []string{
		`{"` + escape + `\n": "x"}`, `{"a": "` + escape + `\n"}`, `{"a": {"` + escape + `": ["` + escape + `"]}}`, `"` + escape + `"`, `["` + escape + `"]`,
	} {
		one, other := fact(value), fact(strings.ReplaceAll(value, "title", "another"))
		all := []report.Facts{{Node: "web1"}, {Node: "web2"}}
		for _, of := range []map[string]report.Fact{{"web1": one}, {"web1": one, "web2": other}} {
			text := factText(all, "own", of, 80)
			if !strings.Contains(strings.ToLower(text), "title") || strings.ContainsAny(text, "\x1b\x07") {
				t.Errorf("%s is shown as %q", value, text)
			}
		}
	}
}
