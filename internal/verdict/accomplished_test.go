package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Whatever a deploy has done, the host's own state is what counts.
func TestAccomplished(t *testing.T) {
	old := systems("/old", "/old", "grub", "/old")
	active := systems("/new", "/old", "grub", "/old")
	noEntry := systems("/new", "/new", "grub", "/old")
	next := systems("/old", "/new", "grub", "/new")
	whole := systems("/new", "/new", "grub", "/new")
	unread := systems("/new", "/new", "", "")
	inside := container("/new", "/new")
	for _, tt := range []struct {
		name                    string
		last                    *host.Host
		push, test, boot, whole Verdict
	}{
		{"not seen", nil, Staged, Unknown, Unknown, Unknown},
		{"nothing was done", &old, Staged, Superseded, Unfinalized, Superseded},
		{"activated alone", &active, Staged, Staged, Unfinalized, Unfinalized},
		{"a profile without a boot entry", &noEntry, Staged, Staged, Unfinalized, Unfinalized},
		{"for the next boot", &next, Staged, Superseded, Staged, Superseded},
		{"runs and boots", &whole, Staged, Staged, Staged, Switched},
		{"a loader that can't be read", &unread, Staged, Staged, Staged, Switched},
		{"a container", &inside, Staged, Staged, Staged, Switched},
	} {
		for _, goal := range []struct {
			name        string
			runs, boots bool
			want        Verdict
		}{{"push", false, false, tt.push}, {"test", true, false, tt.test}, {"boot", false, true, tt.boot}, {"switch", true, true, tt.whole}} {
			got := Accomplished(Aim{System: "/new", Runs: goal.runs, Boots: goal.boots}, tt.last)
			if got.Verdict != goal.want {
				t.Errorf("%s, to %s: %s (%s), want %s", tt.name, goal.name, got.Verdict, got.Reason.Whole(), goal.want)
			}
			if !got.Verdict.Good() && got.Reason == nil {
				t.Errorf("%s, to %s: %s without a reason", tt.name, goal.name, got.Verdict)
			}
		}
	}
}

func TestAccomplishedNamesWhatIsWrong(t *testing.T) {
	for _, tt := range []struct {
		name string
		runs bool
		last host.Host
		want string
	}{
		{"a reboot has left the specialisation", true, systems("new", "new", "grub", "new"), "ran the base system"},
		{"which the goal boot doesn't mind", false, systems("new", "new", "grub", "new"), "staged"},
		{"another system runs", true, systems("theirs", "new", "grub", "new"), "last ran theirs"},
		{"the profile has moved", true, systems("gui", "theirs", "grub", "new"), "set to boot theirs"},
		{"the entry has moved", true, systems("gui", "new", "grub", "theirs"), "set to boot theirs"},
	} {
		got := describe(Accomplished(Aim{System: "new", Variant: "gui", Runs: tt.runs, Boots: true}, &tt.last))
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
