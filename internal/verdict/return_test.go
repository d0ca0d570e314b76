package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func TestReturn(t *testing.T) {
	const third = "/nix/store/third"
	busy := Switch{Unit: "back.service", StillRunning: true}
	rebooted := aHost(oldSystem)
	rebooted.BootID = "boot-2"
	for _, tt := range []struct {
		name   string
		s      Switch
		after  host.Host
		unseen bool
		want   Verdict
		reason string
	}{
		{name: "back", s: ended("0"), after: aHost(oldSystem), want: RolledBack},
		{name: "back, and an old failure failed again", s: ended("4"), after: aHost(oldSystem, failed("old.service")), want: RolledBack},
		{name: "back with a failed unit", s: ended("4"), after: aHost(oldSystem, failed("old.service", "new.service")), want: RolledBack, reason: "newly failed: new.service"},
		{name: "back with work left", s: ended("1"), after: aHost(oldSystem, leftLists("start-list")), want: RolledBack, reason: "start-list"},
		{name: "back, and killed then", s: killed("KILL"), after: aHost(oldSystem), want: RolledBack, reason: "signal KILL"},
		{name: "back, units still start", s: busy, after: aHost(oldSystem), want: RolledBack, reason: "is still running"},
		{name: "back without a result", s: Switch{Gone: true}, after: aHost(oldSystem), want: RolledBack, reason: "left no result"},
		{name: "still on its way", s: busy, after: aHost(wanted), want: Unknown, reason: "back.service"},
		{name: "the way back fails", s: ended("1", Messages{LastError: "Error: no bus"}), after: aHost(wanted), want: NoLogin, reason: "no bus"},
		{name: "the way back is locked", s: Switch{Ended: true, LockHeld: true, Tries: 600, Holder: "pid 3 (x)"}, after: aHost(wanted), want: NoLogin, reason: "pid 3"},
		{name: "the way back is killed", s: Switch{Unit: "back.service", Gone: true}, after: aHost(wanted), want: NoLogin, reason: "back.service"},
		{name: "a third system", s: ended("76"), after: aHost(third), want: Superseded, reason: third},
		{name: "rebooted", after: rebooted, want: Rebooted},
		{name: "not seen", s: ended("0"), after: aHost(oldSystem), unseen: true, want: Unknown},
	} {
		got := Return(Returned{Wanted: wanted, Old: oldSystem, Baseline: Since(aHost(oldSystem, failed("old.service"))), Why: message.Of("nobody came"), Switch: tt.s, After: tt.after, Seen: !tt.unseen})
		if got.Verdict != tt.want || !strings.HasPrefix(got.Reason.Whole(), "nobody came") || !strings.Contains(got.Reason.Whole(), tt.reason) || tt.reason == "" && tt.want == RolledBack && got.Reason.Whole() != "nobody came" {
			t.Errorf("%s: Return = %s (%s), want %s with %q", tt.name, got.Verdict, got.Reason.Whole(), tt.want, tt.reason)
		}
	}
}
