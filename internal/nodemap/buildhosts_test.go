package nodemap

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestBuildHostsInJSON(t *testing.T) {
	for value, want := range map[string][]string{
		`"big"`: {"big"}, `"a,b@big"`: {"a,b@big"}, `""`: nil, `[]`: nil, ` ["a", "nixer@b", "a"]`: {"a", "nixer@b"},
	} {
		var d Deploy
		err := json.Unmarshal([]byte(`{"keep": 3, "buildHost": `+value+`}`), &d)
		if err != nil || d.BuildHost == nil || d.KeptNewest() != 3 || !slices.Equal(SplitBuildHosts(d.Builder()), want) {
			t.Errorf("%s: got %+v, %v", value, d, err)
		}
	}
	for _, inherits := range []string{`{}`, `{"buildHost": null}`} {
		var d Deploy
		if err := json.Unmarshal([]byte(inherits), &d); err != nil || d.BuildHost != nil {
			t.Errorf("%s: got %+v, %v", inherits, d, err)
		}
	}
}
