package verdict

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestUnprovenAfterARollback(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*host.Host)
		want   bool
	}{
		{"a clean rollback", func(*host.Host) {}, false},
		{"an old failure", func(h *host.Host) { h.FailedUnits, h.Runs[1].ExitStatus = []string{"old.service"}, "4" }, false},
		{"a new failure", func(h *host.Host) { h.FailedUnits = []string{"new.service"} }, true},
		{"a failure that nothing explains", func(h *host.Host) { h.Runs[1].ExitStatus = "4" }, true},
		{"a rollback that failed", func(h *host.Host) { h.Runs[1].ExitStatus = "2" }, true},
		{"one that failed beside an old failure", func(h *host.Host) { h.FailedUnits, h.Runs[1].ExitStatus = []string{"old.service"}, "2" }, true},
		{"a user's failed session", func(h *host.Host) { h.FailedUnits = []string{"session-3.scope"} }, false},
		{"another system ran before the failures", func(h *host.Host) { h.Unproven.Before = "/older" }, true},
		{"a torn note", func(h *host.Host) { h.Unproven.Systems = nil }, true},
		{"two failed deploys, and a rollback of both", func(h *host.Host) { h.Unproven.Systems = []string{"/first", "/new"} }, false},
		{"a later activation whose id sorts first", func(h *host.Host) {
			h.Unproven.Systems = []string{"/new", "/third"}
			h.Runs = slices.Insert(h.Runs, 0, host.Run{ID: "0", Name: host.Activating, System: "/third"})
		}, true},
		{"one that still runs", func(h *host.Host) { h.Runs[1].State = "running" }, true},
		{"unread units", func(h *host.Host) { h.UnitsUnread = "no bus" }, true},
		{"unfinished work", func(h *host.Host) { h.Lists = []string{"start-list"} }, true},
		{"the old system had failed, too", func(h *host.Host) { h.Unproven.Systems = []string{"/old", "/new"} }, true},
		{"a later activation", func(h *host.Host) { h.Runs = append(h.Runs, host.Run{ID: "2", Name: host.Activating, System: "/new"}) }, true},
		{"a later one by a deployer with a slow clock", func(h *host.Host) { h.Unproven.Systems = []string{"/third"} }, true},
	} {
		h := host.Host{
			Unproven: &host.Activation{Before: "/old", Systems: []string{"/new"}, FailedBefore: []string{"old.service"}},
			Runs: []host.Run{
				{ID: "1", Name: host.Activating, State: "ended", ExitStatus: "0", System: "/new"},
				{ID: "1", Name: "back", State: "ended", ExitStatus: "0", System: "/old"},
			},
		}
		h.Running, h.Profile = "/old", "/old"
		c.change(&h)
		if got := Unproven(h); got != c.want {
			t.Errorf("%s: unproven is %t", c.name, got)
		}
	}
}
