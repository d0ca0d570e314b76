package verdict

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func hostWith(boot, unread string, failed ...string) (h host.Host) {
	h.BootID, h.UnitsUnread, h.FailedUnits = boot, unread, failed
	return h
}

func TestDuringSteps(t *testing.T) {
	const rebooted = "the host rebooted during the steps and may have lost their work"
	for _, c := range []struct {
		after host.Host
		want  string
	}{
		{hostWith("a", ""), ""},
		{hostWith("a", "", "old.service", "ignored.service", "user@1000.service"), ""},
		{hostWith("a", "", "app.service", "old.service"), "degraded: failed during the steps: app.service"},
		{hostWith("b", ""), "degraded: " + rebooted},
		{hostWith("b", "", "app.service"), "degraded: " + rebooted + "; failed during the steps: app.service"},
		{hostWith("a", "no bus"), "unknown: the units could not be listed after the steps: no bus"},
		{hostWith("b", "no bus"), "unknown: " + rebooted + "; the units could not be listed after the steps: no bus"},
	} {
		got := ""
		if d := DuringSteps(Baseline{BootID: "a", Failed: []string{"old.service"}}, c.after, nil, Blame{Ignore: func(unit string) bool { return unit == "ignored.service" }}); d != nil {
			got = string(d.Verdict) + ": " + d.Reason.Whole()
		}
		if got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestStillFailed(t *testing.T) {
	old := []string{"repaired", "still"}
	if got := StillFailed(old, hostWith("a", "", "new", "still")); !slices.Equal(got, old[1:]) {
		t.Errorf("got %q", got)
	}
	if got := StillFailed(old, hostWith("a", "no bus")); !slices.Equal(got, old) {
		t.Errorf("without a list: got %q", got)
	}
}

func TestRepaired(t *testing.T) {
	check(t, onOld, func(h host.Host) string { return fmt.Sprintf("%q", Repaired(app, h, nil)) }, []situation[host.Host]{
		{"a step has repaired it", nil, "no longer failing after the steps: app.service"},
		{"it still fails", failed("app.service"), "[]"},
		{"nobody can tell", func(h *host.Host) { h.UnitsUnread = "timed out" }, "[]"},
	})
}
