package danger

import (
	"strings"
	"testing"
)

func TestHarmlessCycle(t *testing.T) {
	first, second := unit("a.service", "After=b.service", "multi-user.target"), unit("b.service", "After=a.service", "a.service")
	for name, tt := range map[string]struct {
		edits []edit
		want  string
	}{
		"two applications": {[]edit{first, second}, "a.service b.service a.service"},
		"no cycle":         {[]edit{first, unit("b.service", "", "a.service")}, ""},
		"never started":    {[]edit{first, unit("b.service", "After=a.service")}, ""},
		"an old one":       {[]edit{both(first), both(second), unit("c.service", "After=a.service", "multi-user.target")}, ""},
		"a danger":         {[]edit{unit("a.service", "Before=local-fs.target", "multi-user.target")}, ""},
	} {
		c := changed(tt.edits...)
		if got := strings.Join(HarmlessCycle(c.Old.System, c.New.System), " "); got != tt.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
