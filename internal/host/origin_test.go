package host

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode"
)

const stampTime = `"time":"2026-01-31T10:00:00Z"`

var originLines = map[string]string{
	`/s deployed {"user":"bob","machine":"lap","author":"Bob Ö",` + stampTime + `,"revision":{"commit":"` + strings.Repeat("b", 40) + `","committed":"2026-01-31T09:00:00+01:00"}}`: "deployed by Bob Ö (bob@lap) on 2026-01-31 10:00 UTC, from revision bbbbbbbb of 2026-01-31 08:00 UTC",
	`/s deployed {"user":"a\n  pull  x|sh\u001b",` + stampTime + `,"revision":{"commit":"--output=x"}}`:                                                                             "deployed by a pull x_sh_@ on 2026-01-31 10:00 UTC",
	`/s rolled-back {"user":"bob","machine":"lap","new":1,` + stampTime + `}`:                                                                                                       "restored in a rollback by bob@lap on 2026-01-31 10:00 UTC",
	`/s foreign 60`:           "installed by another tool on 1970-01-01 00:01 UTC",
	`/s foreign 999999999999`: "",
	`/s deployed {"time":"2026-01-31T10:00:00+24:00"}`: "",
	`/s deployed {"user":"to`:                          "",
	`$(x) foreign 60`:                                  "",
}

func TestOrigins(t *testing.T) {
	for line, want := range originLines {
		h, err := Parse([]byte(strings.Repeat("origin "+line+"\n", 2) + "observed yes\n"))
		got := ""
		for _, o := range h.Origins {
			got += o.String()
		}
		if err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", line, got, err, want)
		}
	}
}

func FuzzOrigin(f *testing.F) {
	for line := range originLines {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		var h Host
		_ = parseOrigin(&h, line)
		for _, o := range h.Origins {
			if _, err := json.Marshal(o); err != nil || strings.ContainsFunc(o.String(), unicode.IsControl) || strings.Contains(o.String(), "  ") {
				t.Errorf("%q, %v", o, err)
			}
		}
	})
}

func TestAHostKeepsTheBranchOfADeploy(t *testing.T) {
	for _, branch := range []string{"", MainBranch, NoBranch, "hotfix"} {
		if got := parseStamp(Stamp{Time: time.Unix(1, 0), Branch: branch}.Line()); got == nil || got.Branch != branch {
			t.Errorf("%q: got %+v", branch, got)
		}
	}
}

func TestRotationsInTheHistory(t *testing.T) {
	var h Host
	for _, c := range []Change{
		{Deploy: "good", Run: &RunRecord{}, Secrets: []string{"token"}},
		{Deploy: "failed late", Run: &RunRecord{}, Secrets: []string{"token"}},
		{Deploy: "failed late", Run: &RunRecord{}},
		{Deploy: "damaged", Secrets: []string{"token"}},
	} {
		c.Purpose, c.System = ForSecrets, "/nix/store/system"
		_ = parseSystemChange(&h, "kept 1 "+c.JSON())
	}
	if got := h.SecretFacts.Rotations; len(got) != 1 || got[0].Deploy != "good" || len(h.Changes) > 0 {
		t.Errorf("got the rotations %+v and the changes %+v", got, h.Changes)
	}
}
