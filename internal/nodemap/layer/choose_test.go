package layer

import (
	"strings"
	"testing"
)

func TestChoose(t *testing.T) {
	const hive, rs = "colmenaHive", "deploy"
	ours := Choice{Map: "nodes", Name: "nodes"}
	for _, tt := range []struct {
		named  string
		ours   Shape
		others string
		// read are the shapes of the outputs that may be evaluated, in that order.
		read []Shape
		want Choice
	}{
		{"", Absent, "", nil, Choice{Name: "nodes"}},
		{"", Entries, "", nil, ours},
		{"", Alone, "", nil, ours},
		{"", Unrelated, "", nil, ours},
		{"", ToolMap, "", nil, ours},

		// An output that fails ends the run.
		{"", Broken, "", nil, ours},
		{"", Broken, hive, nil, ours},
		{hive, Broken, hive, nil, ours},
		{"nodes", Absent, hive, nil, ours},
		{"", Entries, "colmenaHive deploy", []Shape{Broken}, Choice{Map: hive, Name: "nodes", Unused: rs}},

		// One fleet, however the command names it.
		{"", Absent, hive, []Shape{ToolMap}, Choice{Map: hive, Name: "nodes"}},
		{"", Entries, hive, []Shape{ToolMap}, Choice{Map: hive, Layered: true, Name: "nodes"}},
		{"nodes", Entries, hive, []Shape{ToolMap}, Choice{Map: hive, Layered: true, Name: "nodes"}},
		{hive, Entries, hive, []Shape{ToolMap}, Choice{Map: hive, Layered: true, Name: "nodes"}},
		{"colmena", Entries, "colmenaHive colmena", []Shape{ToolMap}, Choice{Map: "colmena", Layered: true, Name: "nodes"}},
		{"deploy.nodes", Entries, rs, []Shape{ToolMap}, Choice{Map: "deploy.nodes", Layered: true, Name: "nodes"}},

		// A second tool's map is another one.
		{"", Absent, "colmenaHive colmena", []Shape{ToolMap}, Choice{Map: hive, Name: "nodes"}},
		{"", Entries, "colmenaHive colmena deploy", []Shape{ToolMap}, Choice{Map: hive, Layered: true, Name: "nodes", Unused: rs}},
		{"deploy.nodes", Entries, "colmenaHive deploy", []Shape{ToolMap}, Choice{Map: "deploy.nodes", Layered: true, Name: rs}},
		{"clan", Entries, "", []Shape{ToolMap}, Choice{Map: "clan", Layered: true, Name: "clan"}},

		// `nodes` is no layer.
		{"", Alone, rs, nil, Choice{Map: "nodes", Name: "nodes (alone)", Unused: rs}},
		{"", ToolMap, rs, nil, Choice{Map: "nodes", Name: "nodes (alone)", Unused: rs}},
		{rs, Alone, rs, []Shape{ToolMap}, Choice{Map: rs, Name: "nodes"}},
		{"", Unrelated, rs, []Shape{ToolMap}, Choice{Map: rs, Name: "nodes"}},
		{rs, Unrelated, rs, []Shape{ToolMap}, Choice{Map: rs, Name: "nodes"}},
		{"nodes", Unrelated, rs, nil, ours},
		{hive, Entries, hive, []Shape{Copied}, Choice{Map: hive, Name: "nodes"}},
		{"", Entries, hive, []Shape{Copied}, Choice{Map: hive, Layered: true, Name: "nodes"}},

		// The other output isn't that tool's.
		{"", Entries, rs, []Shape{Entries}, ours},
		{"", Entries, "colmena deploy", []Shape{Alone, ToolMap}, Choice{Map: rs, Layered: true, Name: "nodes"}},
		{rs, Entries, rs, []Shape{Entries}, Choice{Map: rs, Name: rs}},
		{"", Unrelated, rs, []Shape{Entries}, Choice{Map: rs, Name: rs}},
		{"", Absent, rs, []Shape{Entries}, Choice{Map: rs, Name: "nodes"}},
		{"", Entries, rs, []Shape{Unrelated}, Choice{Map: rs, Name: "nodes"}},
	} {
		var read []string
		got := Choose(tt.named, tt.ours, strings.Fields(tt.others), func(output string) Shape {
			if read = append(read, output); len(read) > len(tt.read) {
				return Absent
			}
			return tt.read[len(read)-1]
		})
		// The caller keeps only the output that it has read last.
		isAtHand := got.Map == "" || got.Map == "nodes" || len(read) > 0 && got.Map == read[len(read)-1]
		if got != tt.want || len(read) != len(tt.read) || !isAtHand {
			t.Errorf("%q with shape %d beside %q: read %q\n got %+v\nwant %+v", tt.named, tt.ours, tt.others, read, got, tt.want)
		}
	}
}
