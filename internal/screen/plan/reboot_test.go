package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestOnlyANewRebootIsAnAlert(t *testing.T) {
	for name, tt := range map[string]struct {
		pending, prompt, unchanged bool
		reboot                     string
		row, alert                 bool
	}{
		"this deploy brings the kernel": {prompt: true, row: true, alert: true},
		"an earlier one brought it":     {pending: true, row: true},
		"the result will mention it":    {pending: true, prompt: true},
		"no result follows":             {pending: true, prompt: true, unchanged: true, row: true},
		"this deploy reboots":           {pending: true, prompt: true, reboot: "new kernel", row: true, alert: true},
	} {
		n := report.Planned{Node: "web", Now: &report.PlannedHost{}, NeedsReboot: []string{"kernel"}, SameBootParts: tt.pending, Reboot: tt.reboot}
		if tt.unchanged {
			n.Verdict = verdict.Unchanged
		} else {
			n.Actions = []verdict.Action{verdict.ActActivate}
		}
		got := Form{Prompt: tt.prompt}.Show([]report.Planned{n}, report.Summary{}, screen.Layout{Width: 80}, false)
		if strings.Contains(got, "\n  reboot ") != tt.row || strings.Contains(got, "\n! web") != tt.alert {
			t.Errorf("%s:\n%s", name, got)
		}
	}
}
