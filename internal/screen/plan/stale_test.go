package plan

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestUnitsThatAreLeftRunning(t *testing.T) {
	predicted := units.Prediction{Routine: []string{"user@0.service"}, Stale: []units.Stale{
		{Unit: "a.service", File: "/run/agenix/a", Secret: true}, {Unit: "b.service", File: "/run/agenix/b", Secret: true, Restarts: true},
		{Unit: "c.service", File: "/etc/c", Restarts: true, UnlessReloaded: true},
	}}
	want := []string{
		"no restart: docker.service", "no restart: a.service may keep using the old secret /run/agenix/a",
		"restart: b.service, if the value of /run/agenix/b changes", "restart: c.service, unless it is reloaded after /etc/c changes",
	}
	for _, verbose := range []bool{false, true} {
		var p page
		p.leftRunning(predicted, []string{"docker.service", "user@0.service"}, verbose)
		var got []string
		for _, e := range p.entries {
			got = append(got, e.label+": "+e.text)
		}
		if isCounted := len(got) > len(want); !slices.Equal(got[:len(want)], want) || isCounted != verbose {
			t.Errorf("verbose %t: got %q", verbose, got)
		}
	}
}

func TestAPlanThatOnlyRestartsStaleServices(t *testing.T) {
	if got := beside(report.Planned{Verdict: verdict.Updated}); got != "restart stale services" {
		t.Errorf("the plan says %q", got)
	}
}
