package diagnosis

import (
	"strings"
	"testing"
)

func TestCycles(t *testing.T) {
	const (
		drops = "a.service: Job b.service/start deleted to break ordering cycle starting with a.service/start\n"
		old   = "a.service: Found ordering cycle on b.service/start\na.service: Found dependency on a.service/start\n" + drops
		since = "a.service: Found ordering cycle: b.service/start after a.service/start - after b.service\n" + drops
		other = "x.service: Found ordering cycle on y.service/start\nx.service: Job y.service/start deleted to break ordering cycle\n"
		cause = "systemd dropped b.service at boot to break an ordering cycle: b.service after a.service"
	)
	for name, c := range map[string]struct{ unit, answer, want string }{
		"systemd 257":             {"b.service", old, cause},
		"systemd 258":             {"b.service", since, cause},
		"logged twice":            {"b.service", old + old, cause},
		"beside another cycle":    {"b.service", other + old, cause},
		"it needs a dropped unit": {"c.service", old, cause},
		"no cycle":                {"b.service", "", ""},
		"a cycle of stops":        {"b.service", strings.ReplaceAll(old, "/start", "/stop"), ""},
	} {
		if got := strings.Join(Cycles([]string{c.unit}, c.answer).Notes().Whole(), "\n"); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
