package host

import (
	"strings"
	"testing"
)

func TestTheHistoryShowsWhatMayHaveStrandedAService(t *testing.T) {
	const (
		tries    = `test 1 {"system":"/b"}`
		boots    = `boot 2 {"system":"/c"}`
		fails    = `kept 1 {"system":"/b","purpose":"outcome","failed":{"verdict":"returned"}}`
		isWell   = `kept 1 {"system":"/a","purpose":"outcome"}`
		stranded = `kept 1 {"system":"/a","purpose":"outcome","stranded":{"system":"/a","services":{"shop.service":"shop 2 → 1"}}}`
	)
	for name, c := range map[string]struct {
		lines      []string
		tried      string
		isStranded bool
	}{
		"an activation":             {lines: []string{tries, tries}, tried: "/b"},
		"a trial boot":              {lines: []string{`trial 1 {"system":"/b"}`, `boot 1 {"system":"/a","purpose":"fallback"}`}, tried: "/b"},
		"a rollback":                {lines: []string{`test 1 {"system":"/a","purpose":"rollback","before":{"running":"/b"}}`}, tried: "/b"},
		"a failure":                 {lines: []string{tries, fails}, tried: "/b"},
		"a boot entry":              {lines: []string{tries, boots}},
		"a good outcome":            {lines: []string{tries, isWell}},
		"a stranded service":        {lines: []string{stranded}, isStranded: true},
		"a killed deploy since":     {lines: []string{stranded, tries, boots}, isStranded: true},
		"an outcome without it":     {lines: []string{stranded, isWell}},
		"a system that is no path":  {lines: []string{strings.Replace(stranded, `{"system":"/a","services"`, `{"system":"a b","services"`, 1)}},
		"a rollback from no system": {lines: []string{`test 1 {"system":"/a","purpose":"rollback"}`}},
	} {
		var h Host
		for _, line := range c.lines {
			if err := parseSystemChange(&h, line); err != nil {
				t.Fatal(err)
			}
		}
		if tried := strings.Join(h.Tried, " "); tried != c.tried || (h.Stranded != nil) != c.isStranded {
			t.Errorf("%s: the host has tried %q, and remembers %+v", name, tried, h.Stranded)
		}
	}
}
