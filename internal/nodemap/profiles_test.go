package nodemap

import (
	"slices"
	"strings"
	"testing"
)

func TestSelectProfiles(t *testing.T) {
	all := []Node{
		{Name: "web", Tags: []string{"eu"}, ProfilesOrder: []string{"app", "system", "home"}},
		{Name: "web.app"},
		{Name: "db.eu", Manual: true, NoNixOS: true, ProfilesOrder: []string{"home", "a.b"}},
	}
	taken := func(nodes []Node) (text []string) {
		for _, n := range nodes {
			if n.Selected {
				text = append(text, n.Name+":"+strings.Join(n.SelectedParts(), "+"))
			}
		}
		return text
	}
	parse := func(text string) []Selector {
		selectors, _ := ParseSelectors(text) // nil for none
		return selectors
	}
	for _, tt := range []struct{ on, exclude, want string }{
		{"", "", "web:app+system+home web.app:system"},
		{"web.home", "", "web:home"},
		{"web.home,web.system", "", "web:system+home"},
		{"web.app", "", "web.app:system"},
		{"web.app.system", "", "web.app:system"},
		{"db.eu.a.b", "", "db.eu:a.b"},
		{"*.home", "", "web:home"},
		{"w*&@eu.app", "", "web:app"},
		{"", "*.system", "web:app+home"},
		{"web,db.eu", "*.home", "web:app+system db.eu:a.b"},
		{"web.hom,db.eu.system", "@eu.x", "web.hom db.eu.system @eu.x"},
	} {
		nodes := slices.Clone(all)
		unmatched := Select(nodes, parse(tt.on), parse(tt.exclude))
		Withhold(nodes)
		if got := strings.Join(append(taken(nodes), unmatched...), " "); got != tt.want {
			t.Errorf("--on %q --exclude %q: got %q, want %q", tt.on, tt.exclude, got, tt.want)
		}
		selectors := []Selector{}
		for _, n := range nodes {
			if n.Selected {
				selectors = append(selectors, n.Selectors()...)
			}
		}
		again := slices.Clone(all)
		if Select(again, selectors, nil); !slices.Equal(taken(again), taken(nodes)) {
			t.Errorf("--on %q --exclude %q: selected again, it is %q", tt.on, tt.exclude, taken(again))
		}
	}
}
