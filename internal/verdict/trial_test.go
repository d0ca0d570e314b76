package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestTroubleAfterTrial(t *testing.T) {
	const failed, unread = "these units have newly failed: app.service", "its failed units could not be listed: timed out"
	for _, c := range []struct {
		before, now  []string
		unread, want string
	}{
		{nil, nil, "", ""},
		{app, app, "", ""},
		{nil, app, "", failed},
		{nil, nil, "timed out", unread},
	} {
		var before, now host.Host
		before.FailedUnits, now.FailedUnits, now.UnitsUnread = c.before, c.now, c.unread
		if got := TroubleAfterTrial(before, now, func(string) bool { return false }); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
