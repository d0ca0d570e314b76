package closure

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestTheNameOfAnUnbuiltToplevelIsOnlyAWarning(t *testing.T) {
	for name, warns := range map[string]bool{
		"appliance-1.2":                true,
		"home-manager-generation":      true,
		"activatable-nixos-system-web": true,
		"nixos-system-web-26.05":       false,
		"web":                          false,
	} {
		toplevel := storepath.MustParse(storepath.Dir + "/" + strings.Repeat("0", 32) + "-" + name)
		if problem := PlainlyNoSystem(toplevel); problem != "" {
			t.Errorf("%s is an error: %s", name, problem)
		}
		if warning := SuspiciousName(toplevel); strings.Contains(warning, name) != warns {
			t.Errorf("%s: got the warning %q", name, warning)
		}
	}
}
