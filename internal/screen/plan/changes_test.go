package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestEveryKindOfChangeIsShown(t *testing.T) {
	n := switching("web", edited("/etc/motd", "a\n", "b\n"),
		files.Change{Name: "token.age", State: files.Changed, Withheld: files.Encrypted},
		files.Change{Name: "users-groups.json", State: files.Changed, Summarized: true})
	for i := range 5 {
		n.Files.Changed = append(n.Files.Changed, files.Change{Name: fmt.Sprint("www/", i), Folder: "www", State: files.Added, UsedBy: []string{"nginx.service"}})
	}
	n.Packages = &packages.Changes{Rebuilt: 1, RebuiltNames: []string{"shop"}}
	n.Files.Rebuilt, n.Files.Uncompared = 7, []files.Uncompared{{Name: "source", Reason: "more than 20000 files"}}
	n.Files.Items = []files.Item{
		{Kind: files.User, Name: "bob", State: files.Added}, {Kind: files.Group, Name: "wheel", State: files.Changed, Details: []string{"gains bob"}},
		{Kind: files.Command, Name: "jq", State: files.Added}, {Kind: files.KernelParameter, Name: "mitigations=off", State: files.Added},
	}
	list := strings.Fields
	n.Predicted = &units.Prediction{
		Stop: list("a.service gone.service s.service"), Start: list("a.service"), OnDemand: list("s.service"), Restart: list("b.timer"), Reload: list("c.service"),
		Wanted: list("new.service"), Kept: list("dbus.service"), Dependents: list("d.service e.service"), StayDown: list("e.service"),
		Unknown: []string{"the activation script may restart or reload more units"},
	}
	n.Wanted = "/nix/store/system"
	home := &files.Changes{Changed: []files.Change{edited("~/.gitconfig", "a\n", "b\n")}}
	n.Profiles = []report.PlannedProfile{{Name: "ann", Kind: "home-manager", User: "ann", Why: "is out of date", Packages: &packages.Changes{}, Files: home}}
	screentest.Golden(t, "testdata/plan-changes.txt", []byte(plannedText([]report.Planned{n}, report.Summary{}, screen.Layout{Width: 80})))
	if got := report.WithDiffs(n).Profiles[0].Files.Changed[0].Diff; got == "" || home.Changed[0].Diff != "" {
		t.Errorf("the diff of a profile's file is %q in the copy, and %q in the record", got, home.Changed[0].Diff)
	}
}

// However long the diffs are, the screen above the question names the edit and what restarts.
func TestTheScreenAtAPrompt(t *testing.T) {
	long := switching("web", edited("/etc/first", "a\n", "b\n"), edited("/etc/long", "", strings.Repeat("line\n", 300)))
	long.Predicted = &units.Prediction{Restart: []string{"nginx.service"}}
	for _, tt := range []struct {
		all  []report.Planned
		want []string
	}{
		{[]report.Planned{long}, []string{"/etc/first", "/etc/long", "nginx.service", "Plan: 1 host"}},
		{updatedFleet(), []string{"linux 6.12.1 → 6.12.2", "nginx.conf", "/etc/backup.conf", "postgresql.service", "would restart sshd"}},
	} {
		text := Form{Prompt: true}.Show(tt.all, report.Summary{}, screen.Layout{Width: 80}, false)
		lines := strings.SplitAfter(text, "\n")
		last := strings.Join(lines[max(len(lines)-1-screen.ScreenRows, 0):], "")
		for _, want := range tt.want {
			if !strings.Contains(last, want) || strings.Count(text, want) > 1 {
				t.Errorf("%q must be on the screen once:\n%s", want, text)
			}
		}
	}
}

func TestAnUnreadableBootEntryAloneIsNoChange(t *testing.T) {
	n := report.Planned{Node: "web", Built: true, BootEntryUnreadable: true, Actions: []verdict.Action{verdict.ActBootEntry}}
	if text := plannedText([]report.Planned{n}, report.Summary{}, screen.Layout{}); n.Changes() || !strings.Contains(text, "can't read") {
		t.Errorf("changes: %v\n%s", n.Changes(), text)
	}
	n.Actions = []verdict.Action{verdict.ActActivate, verdict.ActBootEntry}
	if !n.Changes() {
		t.Error("an activation is no change")
	}
}
