package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/google/go-cmp/cmp"
)

// The text shows how two systems differ, never "X → X".
func TestSystems(t *testing.T) {
	path := func(hash, name string) string { return "/nix/store/" + hash + "-" + name }
	const (
		a = "0a1b2c3d4f5g6h7i8j9k0a1b2c3d4f5g"
		b = "9z8y7x6w5v4s3r2q1p0n9z8y7x6w5v4s"
		c = "0a1b2c3d000000000000000000000000" // begins like a
	)
	seen := func(running, label string) *report.PlannedHost {
		return &report.PlannedHost{State: host.State{Label: label, Systems: host.Systems{Running: running}}}
	}
	for _, tt := range []struct {
		name string
		n    report.Planned
		want string
	}{
		{"as wanted", report.Planned{Now: seen(path(a, "web-1"), "1"), Wanted: path(a, "web-1"), WantedLabel: "1"}, "web-1, up to date"},
		{"another name", report.Planned{Now: seen(path(a, "web-1"), "1"), Wanted: path(b, "web-2"), WantedLabel: "2"}, "web-1 → web-2"},
		{"another label", report.Planned{Now: seen(path(a, "web"), "1"), Wanted: path(b, "web"), WantedLabel: "2"}, "web (1) → web (2)"},
		{"another hash alone", report.Planned{Now: seen(path(a, "web-1"), "1"), Wanted: path(b, "web-1"), WantedLabel: "1"}, "web-1, 0a1b2c3d → 9z8y7x6w"},
		{"a hash that begins alike", report.Planned{Now: seen(path(a, "web-1"), ""), Wanted: path(c, "web-1")}, "web-1, " + a + " → " + c},
		{"no store paths", report.Planned{Now: seen("/a/web", ""), Wanted: "/b/web"}, "web, /a/web → /b/web"},
		{"no system", report.Planned{Now: seen("", ""), Wanted: path(a, "web-1")}, "no NixOS system → web-1"},
		{"not evaluated", report.Planned{Now: seen(path(a, "web-1"), "")}, "web-1"},
	} {
		if got := systems(tt.n); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
	if got := sizeWords(report.SizeChange{Before: 812_000_000, After: 812_000_000}); got != "812.0 MB, the same" {
		t.Errorf("a size that is the same: %q", got)
	}
}

// Steps and secrets may change on a host whose system is as wanted. The plan counts that as a change.
func TestUpdatesOfAWantedSystem(t *testing.T) {
	node := func(name string, v verdict.Verdict, state steps.State) report.Planned {
		return report.Planned{Node: name, Host: name, Verdict: v, Steps: []steps.Planned{{
			Name: "certificate", Part: steps.After, State: state, Why: "it expires", Command: "renew",
		}}}
	}
	secrets := report.Planned{Node: "c", Host: "c", Verdict: verdict.Updated, Actions: []verdict.Action{verdict.ActSecrets}}
	for _, s := range []struct {
		name, state, unit string
	}{{"db-password", "changed", "postgresql.service"}, {"token", "missing", "web.service"}, {"key", "missing", "web.service"}, {"old-token", "extra", ""}, {"late", "late", ""}, {"left", "unproven", ""}} {
		planned := report.PlannedSecret{Secret: host.Secret{Name: s.name, State: host.SecretState(s.state)}}
		if s.unit != "" {
			planned.Restart = []string{s.unit}
		}
		secrets.Secrets = append(secrets.Secrets, planned)
	}
	want := `a (a): run steps; the system is up to date
  after       certificate (it expires): will run: renew

b (b): up to date
  after       certificate (it expires): check passes

c (c): update secrets; the system is up to date
  secrets     would add token, key
  secrets     would update db-password
  secrets     would set the owner and mode of late
  secrets     would rewrite the unconfirmed left
  secrets     would remove old-token
  secrets     would restart, if active: postgresql.service, web.service

NODE  PLAN       GENERATION  PACKAGES  SIZE  SEND
a     update     -           -         -     -
b     unchanged  -           -         -     -
c     update     -           -         -     -

Plan: 2 hosts to update, 1 up to date.
`
	if diff := cmp.Diff(want, plannedText([]report.Planned{node("a", verdict.Updated, steps.Runs), node("b", verdict.Unchanged, steps.Holds), secrets}, report.Summary{}, screen.Layout{Width: 0})); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestPlannedPatches(t *testing.T) {
	const want = "  patches     3 of these paths take about 31.0 MB as patches, and 212.0 MB whole\n"
	for _, patches := range []*report.Patches{nil, {Paths: 3, Bytes: 31e6, WholeBytes: 212e6}} {
		node := report.Planned{Node: "a", Host: "a", Actions: []verdict.Action{verdict.ActCopy}, Copy: &report.ToCopy{Paths: 9, Missing: 4, Patches: patches}}
		if text := plannedText([]report.Planned{node}, report.Summary{}, screen.Layout{}); strings.Contains(text, want) != (patches != nil) {
			t.Errorf("with %+v:\n%s", patches, text)
		}
	}
}

// The probe warns only about a host that is as wanted.
func TestPlanNamesRestartsOnce(t *testing.T) {
	now := &report.PlannedHost{State: host.State{Restarting: []string{"loop.service"}}}
	for _, n := range []report.Planned{
		{Node: "a", Now: now, Actions: []verdict.Action{verdict.ActActivate}},
		{Node: "a", Now: now, Verdict: verdict.Unchanged, Warnings: message.Each(now.Restarts())},
	} {
		if text := plannedText([]report.Planned{n}, report.Summary{}, screen.Layout{}); strings.Count(text, "loop.service") != 1 {
			t.Errorf("want the service once:\n%s", text)
		}
	}
}
