package layer

import (
	"strings"
	"testing"
)

func TestChoose(t *testing.T) {
	for _, tt := range []struct {
		named  string
		ours   Shape
		others string
		want   Choice
	}{
		{"", Absent, "", Choice{Name: "nodes"}},
		{"", Entries, "", Choice{Ours: true, Name: "nodes"}},
		{"", Alone, "", Choice{Ours: true, Name: "nodes"}},
		{"", Unrelated, "", Choice{Ours: true, Name: "nodes"}},

		// One fleet, however the command names it.
		{"", Absent, "colmenaHive", Choice{Theirs: "colmenaHive", Name: "nodes"}},
		{"", Entries, "colmenaHive", Choice{Theirs: "colmenaHive", Ours: true, Name: "nodes"}},
		{"nodes", Entries, "colmenaHive", Choice{Theirs: "colmenaHive", Ours: true, Name: "nodes"}},
		{"colmenaHive", Entries, "colmenaHive", Choice{Theirs: "colmenaHive", Ours: true, Name: "nodes"}},
		{"colmena", Entries, "colmenaHive colmena", Choice{Theirs: "colmena", Ours: true, Name: "nodes"}},
		{"deploy.nodes", Entries, "deploy", Choice{Theirs: "deploy.nodes", Ours: true, Name: "nodes"}},

		// A second tool's map is another one.
		{"", Absent, "colmenaHive colmena", Choice{Theirs: "colmenaHive", Name: "nodes"}},
		{"", Entries, "colmenaHive colmena deploy", Choice{Theirs: "colmenaHive", Ours: true, Name: "nodes", Unused: "deploy"}},
		{"deploy.nodes", Entries, "colmenaHive deploy", Choice{Theirs: "deploy.nodes", Ours: true, Name: "deploy"}},
		{"clan", Entries, "", Choice{Theirs: "clan", Ours: true, Name: "clan"}},

		{"", Alone, "deploy", Choice{Ours: true, Name: "nodes (alone)"}},
		{"deploy", Alone, "deploy", Choice{Theirs: "deploy", Name: "nodes"}},
		{"", Unrelated, "deploy", Choice{Theirs: "deploy", Name: "nodes"}},
		{"deploy", Unrelated, "deploy", Choice{Theirs: "deploy", Name: "nodes"}},
		{"nodes", Unrelated, "deploy", Choice{Ours: true, Name: "nodes"}},
	} {
		if got := Choose(tt.named, tt.ours, strings.Fields(tt.others)); got != tt.want {
			t.Errorf("%q with shape %d beside %q:\n got %+v\nwant %+v", tt.named, tt.ours, tt.others, got, tt.want)
		}
	}
}
