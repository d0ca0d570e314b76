package screen

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestSystemdsOwnUnitsAreNotListedAsLeftRunning(t *testing.T) {
	changes := &report.Changes{NotRestarted: []string{"user@0.service"}, UserUnits: []units.UserUnit{
		{Unit: "agent.service", Action: units.Keep, Users: []string{"ann"}},
		{Unit: "systemd-tmpfiles-setup.service", Action: units.Keep, Users: []string{"root"}},
	}}
	got := Layout{}.changeLines(report.Result{Changes: changes})
	if want := []string{"changed, but not restarted: agent.service (user unit of ann)"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
