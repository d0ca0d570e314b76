package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func shownText(t *testing.T, verbose bool, records ...report.Record) string {
	t.Helper()
	var out strings.Builder
	text := &Text{Out: &out, Err: &out, Verbose: verbose}
	for _, r := range append(records, report.Record{Summary: &report.Summary{}}) {
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

func TestHealthyDeployShowsRoutineOnlyIfVerbose(t *testing.T) {
	fromHost := func(line string) report.Record {
		return report.Record{Progress: &report.Progress{Node: "web", Phase: report.Finalize, FromHost: true, Text: line}}
	}
	changed := func(c report.Changes) report.Record {
		return report.Record{Result: &report.Result{Node: "web", Verdict: verdict.Switched, Changes: &c}}
	}
	for _, tt := range []struct {
		record    report.Record
		text      string
		isRoutine bool
	}{
		{report.Record{Plan: &report.Plan{Notes: []string{message.NameIsAddress + "there is no map"}}}, "there is no map", true},
		{report.Record{Plan: &report.Plan{Notes: []string{".#nodes leaves out db"}}}, "leaves out db", false},
		{fromHost("Not checking switch inhibitors (action = boot)"), "inhibitors", true},
		{fromHost("Checking switch inhibitors... failed"), "inhibitors", false},
		{changed(report.Changes{Reloaded: []string{"dbus.service"}}), "dbus", true},
		{changed(report.Changes{UserUnits: []units.UserUnit{{Unit: "dbus-broker.service", Action: units.Reload, Users: []string{"root"}}}}), "dbus", true},
		{changed(report.Changes{Reloaded: []string{"dbus.service", "nginx.service"}}), "nginx", false},
		{changed(report.Changes{Restarted: []string{"dbus.service"}}), "dbus", false},
	} {
		if quiet := shownText(t, false, tt.record); strings.Contains(quiet, tt.text) == tt.isRoutine {
			t.Errorf("%q is routine: %v, but the screen is:\n%s", tt.text, tt.isRoutine, quiet)
		}
		if verbose := shownText(t, true, tt.record); !strings.Contains(verbose, tt.text) {
			t.Errorf("--verbose lacks %q:\n%s", tt.text, verbose)
		}
	}
}

func TestOnlyADryRunSaysThatNothingHasChanged(t *testing.T) {
	for _, goal := range []string{report.GoalDryActivate, report.GoalBoot} {
		text := shownText(t, false, report.Record{Run: &report.Run{Goal: goal}}, report.Record{Result: &report.Result{Node: "web", Verdict: verdict.Staged}})
		if strings.HasSuffix(text, "; nothing has changed\n") != (goal == report.GoalDryActivate) {
			t.Errorf("%s ends with:\n%s", goal, text)
		}
	}
}
