package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// With a search for each unit this takes far longer than any test may.
func TestHostWithEndlessUnits(t *testing.T) {
	tooltest.Slow(t)
	units := make(host.Units, 200_000)
	for i := range units {
		units[i] = host.Unit{Name: fmt.Sprint(i), Active: "inactive", ReloadFailed: true, WantedBy: []string{"a.target"}}
	}
	if got := len(Compare(units, units).Before); got != 2*len(units) {
		t.Errorf("%d units were down before", got)
	}
	if _, err := host.Parse([]byte(strings.Repeat("failed a\n", len(units)) + "observed yes\n")); err == nil {
		t.Error("a probe takes any number of lines")
	}
}
