package nodemap

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestChosen(t *testing.T) {
	m := Map{Nodes: []Node{{Name: "web", Selected: true}, {Name: "old"}, {Name: "db", Selected: true}}}
	nodes, others := m.Chosen()
	if diff := cmp.Diff([]Node{m.Nodes[0], m.Nodes[2]}, nodes); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if diff := cmp.Diff([]string{"old"}, others); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestNotes(t *testing.T) {
	a, b := Node{Name: "a", Selected: true}, Node{Name: "b", Selected: true}
	left := Node{Name: "c"}
	for _, tt := range []struct {
		name string
		m    Map
		want string
	}{
		{"by name", Map{Nodes: []Node{a, b}}, ""},
		{"one node by name", Map{Nodes: []Node{a, left}}, ""},
		{"a list", Map{Ordered: true, Nodes: []Node{a, b}}, ""},
		{"combined, one node", Map{Combined: true, Ordered: true, Nodes: []Node{a}}, "combined: one system of all nodes goes to a"},
		{"combined, a list", Map{Combined: true, Ordered: true, Nodes: []Node{b, left}}, "combined: one system of all 2 nodes goes to b, the first"},
		{"combined, by name", Map{Combined: true, Nodes: []Node{a, left}}, "combined: one system of all 2 nodes goes to a, the first by name, since .#nodes is an attribute set without `order`"},
	} {
		tt.m.Ref = ".#nodes"
		if got := strings.Join(tt.m.Notes(), "\n"); got != tt.want {
			t.Errorf("%s: got  %q\nwant %q", tt.name, got, tt.want)
		}
	}
}

func TestIgnores(t *testing.T) {
	n := Node{IgnoreUnits: []string{"a.service", "b-*"}}
	for unit, want := range map[string]bool{"a.service": true, "b-1.timer": true, "b.service": false} {
		if got := n.Ignores(unit); got != want || (Node{}).Ignores(unit) {
			t.Errorf("Ignores(%q): got %v", unit, got)
		}
	}
}
