package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestBaselineOf(t *testing.T) {
	type past struct {
		host  host.Host
		notes Notes
	}
	db := []string{"db"}
	bothFail := func() past { return past{host: aHost(oldSystem, failed("app", "db"))} }
	openSteps := func(p *past) { p.host.OpenSteps, p.host.FailedBeforeSteps = []host.OpenStep{{Name: "migrate"}}, db }
	watched := func(w host.WatchRecord) func(*past) {
		return func(p *past) { p.notes.Watches = append(p.notes.Watches, w) }
	}
	check(t, bothFail, func(p past) string { return fmt.Sprint(BaselineOf(p.host, p.notes).Failed) }, []situation[past]{
		{"no deploy has failed", nil, "[app db]"},
		{"an activation has", func(p *past) { p.notes.Activation = &host.Activation{FailedBefore: db} }, "[db]"},
		{"steps are unfinished", func(p *past) { openSteps(p); p.notes.Steps = true }, "[db]"},
		{"but a later phase judges them", openSteps, "[app db]"},
		{"they have been finished", func(p *past) { p.host.FailedBeforeSteps, p.notes.Steps = db, true }, "[app db]"},
		{"a secret has broken one", func(p *past) { p.host.SecretUnits, p.notes.Secrets = []string{"app", "cache"}, true }, "[db]"},
		{"but a later phase restarts it", func(p *past) { p.host.SecretUnits = []string{"app"} }, "[app db]"},
		{"a watch has seen one fail", watched(host.WatchRecord{State: host.WatchFailed, Units: []string{"app"}}), "[db]"},
		{"it has seen only a check fail", watched(host.WatchRecord{State: host.WatchFailed, Checks: db}), "[app db]"},
		{"a watch has not finished", watched(host.WatchRecord{State: host.WatchUnfinished, Excused: db}), "[db]"},
		{"it has passed", watched(host.WatchRecord{State: host.WatchPassed}), "[app db]"},
		{"an activation has failed after a watch", func(p *past) {
			p.notes.Activation = &host.Activation{FailedBefore: []string{"app", "db"}}
			watched(host.WatchRecord{State: host.WatchFailed, Units: []string{"app"}})(p)
		}, "[db]"},
	})
}

func TestTroubleOnTheOldSystem(t *testing.T) {
	const failed, unread = "these units have newly failed: app.service", "its failed units could not be listed"
	for _, c := range []struct {
		before, now  []string
		unread, want string
	}{
		{nil, nil, "", ""},
		{app, app, "", ""},
		{nil, app, "", failed},
		{nil, []string{"ignored.service"}, "", ""},
		{nil, nil, "timed out", unread},
	} {
		now := host.Host{State: host.State{FailedUnits: c.now}, UnitsUnread: c.unread}
		blame := Blame{Ignore: func(unit string) bool { return unit == "ignored.service" }}
		if got := strings.Join(blame.Trouble(Baseline{Failed: c.before}, now), "; "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
