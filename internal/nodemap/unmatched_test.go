package nodemap

import (
	"strings"
	"testing"
)

func TestUnmatchedNamesWhatExists(t *testing.T) {
	nodes := []Node{{Name: "mail"}, {Name: "db", Tags: []string{"data", "eu"}}, {Name: "web", Tags: []string{"eu"}}}
	for _, tt := range []struct {
		selector string
		nodes    []Node
		end      string
	}{
		{"@nope", nodes, "; the map has @data, @eu"},
		{"@nope", nodes[:1], "; no node has tags"},
		{"nope", nodes, "; the map has mail, db, web"},
		{"@mail", nodes, "leave out the @"},
		{"data", nodes, "write @data"},
		{"nope", nil, "selects no node"},
		{"nope", make([]Node, 100), ", …"},
	} {
		if got := Unmatched(tt.selector, true, tt.nodes); !strings.HasSuffix(got, tt.end) {
			t.Errorf("%s: got %q, want %q at its end", tt.selector, got, tt.end)
		}
	}
}
