package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhatALogSaysAboutANode(t *testing.T) {
	ended := func(name report.PhaseName, detail string, notes ...string) report.Record {
		return report.Record{Phase: &report.Phase{Node: "web", Name: name, OK: true, Detail: detail, Notes: notes}}
	}
	result := func(v verdict.Verdict) report.Record {
		return report.Record{Result: &report.Result{Node: "web", Verdict: v}}
	}
	known := ended(report.Connect, "connected, host key as saved in /keys")
	probed := ended(report.Probe, "runs old, generation 2")
	copies := report.Record{Progress: &report.Progress{Node: "web", Phase: report.Copy, Begins: true}}
	healthy := []report.Record{
		known, probed, copies, ended(report.Copy, "2 paths"),
		{Progress: &report.Progress{Node: "web", Phase: report.Switch, Text: "setting up /etc...", FromHost: true}},
		ended(report.Switch, "activated"), ended(report.Finalize, "boots generation 3"), result(verdict.Switched),
	}
	for _, tt := range []struct {
		name    string
		records []report.Record
		verbose bool
		want    string
	}{
		{"a healthy deploy", healthy, false, "2 paths\nweb | setting up /etc...\nswitched\n"},
		{"with --verbose", healthy, true,
			"connected, host key as saved in /keys\nruns old, generation 2\n2 paths\nweb | setting up /etc...\nactivated\nboots generation 3\nswitched\n"},
		{"an unchanged host", []report.Record{ended(report.Connect, "connected, host key as pinned"), ended(report.Probe, "already runs"), result(verdict.Unchanged)},
			false, "unchanged\n"},
		{"a note of the probe", []report.Record{ended(report.Probe, "already runs", "failed units: a")}, false, "note: failed units: a\n"},
		{"a probe of the whole run", []report.Record{{Phase: &report.Phase{Name: report.Probe, OK: true, Detail: "undoing"}}}, false, "deploy-ssh: undoing\n"},
		{"a note of the activation", []report.Record{ended(report.Switch, "activated", "slow")}, false, "note: slow\n"},
		{"a first key", []report.Record{ended(report.Connect, "connected, host key trusted on first use, saved in /keys")},
			false, "connected, host key trusted on first use\n"},
		{"a weak pin", []report.Record{ended(report.Connect, "connected, host key pinned, but the pin is weakened by X")},
			false, "connected, host key pinned, but the pin is weakened by X\n"},
		{"one of several addresses", []report.Record{{Phase: &report.Phase{Node: "web", Name: report.Connect, OK: true, Address: "b", Detail: "connected to b, host key as pinned"}}},
			false, "connected to b\n"},
		{"other changes", []report.Record{ended(report.Switch, `activated the specialisation "a"`), ended(report.Finalize, "installed the boot loader; boots generation 3")},
			false, "activated the specialisation \"a\"\ninstalled the boot loader; boots generation 3\n"},
	} {
		var log strings.Builder
		text := &Text{Err: &log, Verbose: tt.verbose, active: map[string]bool{"web": true}}
		for _, r := range tt.records {
			if err := text.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
		if got := strings.ReplaceAll(log.String(), "web: ", ""); got != tt.want {
			t.Errorf("%s:\n%s\nwant\n%s", tt.name, got, tt.want)
		}
	}
}
