package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestForeignRollback(t *testing.T) {
	failed := func(v Verdict) func(*diary) {
		return func(d *diary) { d.Failure = &host.Failure{System: "c", Verdict: string(v), NewSystem: true} }
	}
	bootsIt := func(d *diary) { d.BootEntry = d.Running }
	for _, c := range []struct {
		story string
		then  func(*diary)
		want  string
	}{
		{"switch b, switch c, nixos-rebuild rollback b", nil, "c to b"},
		{"switch b, nixos-rebuild rollback a, reboot", nil, "b to a"},
		{"switch b, nixos-rebuild rollback a, delete b", nil, "b to a"},
		{"switch b, nixos-rebuild boot-rollback a", nil, "b to a"},
		{"switch b, switch c, nixos-rebuild switch b", nil, "c to b"},
		{"switch b, nixos-rebuild rollback a, auto-rollback c", nil, "b to a"},
		{"switch b, switch c, rollback b, nixos-rebuild rollback a", nil, "b to a"},
		{"switch b, nixos-rebuild test a", bootsIt, "b to a"},
		{"switch b, fail c, nixos-rebuild test b", failed(Degraded), "c to b"},

		{"nixos-rebuild switch b, nixos-rebuild rollback a", nil, ""},
		{"switch b, rollback a", nil, ""},
		{"switch b, nixos-rebuild rollback a, switch c", nil, ""},
		{"switch b, nixos-rebuild rollback a, nixos-rebuild rollback b", nil, ""},
		{"switch b, rollback a, nixos-rebuild switch b", nil, ""},
		{"switch b, fail c, nixos-rebuild switch c", failed(Degraded), ""},
		{"switch b, nixos-rebuild test a", nil, ""},
		{"switch b, reboot a", bootsIt, ""},
		{"switch b, reboot a, auto-rollback c", bootsIt, ""},
		{"boot b", bootsIt, ""},
		{"switch b, last-resort c", nil, ""},
		{"switch b, fail c", failed(Degraded), ""},
		{"switch b, fail c, reboot", failed(Degraded), ""},
		{"switch b, auto-rollback c", failed(WentBack), ""},
	} {
		d, got := play(t, c.story), ""
		if c.then != nil {
			c.then(d)
		}
		if system, record := ForeignRollback(d.Host); record != nil {
			got = strings.Join(record.Left, " ") + " to " + system
		}
		if got != c.want {
			t.Errorf("%s: expected %q, got %q", c.story, c.want, got)
		}
	}
}
