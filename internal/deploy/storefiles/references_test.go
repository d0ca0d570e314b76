package storefiles

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParseGraph(t *testing.T) {
	const lines = `digraph G {
"a-system" [label = "system", shape = box, style = filled, fillcolor = "#ff0000"];
"b-shop-1" -> "a-system" [color = "black"];
"b-shop-1" [label = "shop-1", shape = box, style = filled, fillcolor = "#ff0000"];
`
	got, err := parseGraph("/store/a-system", lines+"}\n")
	if diff := cmp.Diff(map[string][]string{"/store/a-system": {"/store/b-shop-1"}, "/store/b-shop-1": {}}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}
	for _, incomplete := range []string{"", lines, "digraph G {\n}\n"} {
		if _, err := parseGraph("/store/a-system", incomplete); err == nil {
			t.Errorf("accepted %q", incomplete)
		}
	}
}
