package fleet

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestStale(t *testing.T) {
	probed := host.Host{Identity: host.Identity{MachineID: "m"}}
	probed.BootID, probed.Running = "b", "/a"
	seen := func(machine, running string) report.Planned {
		now := report.PlannedHost{Identity: host.Identity{MachineID: machine, BootID: "b"}}
		now.Running = running
		return report.Planned{Now: &now}
	}
	same, elsewhere, copied := seen("m", "/a"), seen("m", "/b"), seen("n", "/a")
	unchanged := outcome{end: &verdict.Decision{Verdict: verdict.Unchanged}}
	for _, tt := range []struct {
		name    string
		planned map[string]report.Planned
		probed  outcome
		want    string
	}{
		{"no plan", nil, outcome{}, ""},
		{"as planned", map[string]report.Planned{"n": same}, outcome{}, ""},
		{"moved", map[string]report.Planned{"n": elsewhere}, outcome{}, "it runs /a"},
		{"not in the plan", map[string]report.Planned{"x": same}, outcome{}, "not in the plan"},
		{"as wanted by now", map[string]report.Planned{"n": elsewhere}, unchanged, ""},
		{"as wanted, but another machine", map[string]report.Planned{"n": copied}, unchanged, "machine id"},
		{"as wanted, but not seen", map[string]report.Planned{"n": {Verdict: verdict.Unreachable}}, unchanged, "has not seen"},
	} {
		d := &deployment{access: access{fleet: &Fleet{Planned: tt.planned}, host: probed}}
		d.node.Name = "n"
		got := d.movedSincePlan(tt.probed)
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestSecretsMoved(t *testing.T) {
	as := func(state host.SecretState) []report.PlannedSecret {
		if state == host.SecretSame {
			return nil
		}
		return []report.PlannedSecret{{Secret: host.Secret{Name: "db", State: state}}}
	}
	for _, tt := range []struct {
		then, now host.SecretState
		moved     bool
	}{
		{host.SecretMissing, host.SecretSame, false},
		{host.SecretMissing, host.SecretUnproven, false},
		{host.SecretChanged, host.SecretUnproven, false},
		{host.SecretSame, host.SecretUnproven, true},
		{host.SecretLate, host.SecretUnproven, true},
		{host.SecretMissing, host.SecretChanged, true},
	} {
		if got := secretsMoved(as(tt.then), as(tt.now)); (got != "") != tt.moved {
			t.Errorf("%s, then %s: %q", tt.then, tt.now, got)
		}
	}
}
