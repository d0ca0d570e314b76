package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestReplacedPackages(t *testing.T) {
	old := facts.Replaced{Services: []facts.OldService{
		{Unit: "vault.service", Packages: []facts.OldPackage{{Name: "openssl", Loaded: "3.0.1", Installed: []string{"3.0.2"}}, {Name: "zlib", Loaded: "1.3", Installed: []string{"1.3"}}}},
		{Unit: "x\n.service", Packages: []facts.OldPackage{{Name: "zlib", Loaded: "1.2", Installed: []string{"1.3"}}}, Obstacle: "it is transient"},
	}}
	answer := func(node string, value facts.Replaced) report.Facts {
		f := report.Facts{Node: node, Facts: []report.Fact{{Name: "package", Value: value}}}
		if len(value.Services) > 0 {
			f.Commands = []report.Command{{Purpose: "restart", Line: "deploy-ssh exec " + node + " -- systemctl restart vault.service"}}
		}
		return f
	}
	all := []report.Facts{answer("a", old), answer("b", facts.Replaced{}), answer("c", old), answer("d", facts.Replaced{Unread: []string{"all processes"}})}
	want := `package
  a, c:
    vault.service uses openssl 3.0.1 (now 3.0.2), zlib 1.3 (since rebuilt)
    x\n.service uses zlib 1.2 (now 1.3); no restart is offered, because it is
      transient
  b:
    no service uses a replaced package
  d:
    could not read all processes
`
	if got := factsText(all, report.Summary{}, 80); !strings.HasPrefix(got, want) || !strings.Contains(got, "deploy-ssh exec a c -- systemctl restart vault.service\n") {
		t.Errorf("got\n%s", got)
	}
}
