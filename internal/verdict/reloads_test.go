package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestAReloadThatOurRestartsHaveCaused(t *testing.T) {
	for _, tt := range []struct {
		name, logged string
		isIgnored    bool
		want         string
	}{
		{"with a reason", "[emerg] bind()", false, "web.service logged: [emerg] bind()"},
		{"with a log file", "", false, "see its error_log"},
		{"of an ignored unit", "", true, ""},
	} {
		after := host.Host{RefusedReloads: []host.LoggedLine{{Unit: "web.service", Line: tt.logged}}}
		after.Running = "/new"
		d := Renewal(Renewed{Wanted: "/new", After: after, Blame: Blame{Ignore: func(string) bool { return tt.isIgnored }}})
		hasFailed := d.Verdict == Degraded && d.Cause.Kind == cause.RefusedReload
		if hasFailed == tt.isIgnored || !strings.Contains(d.Reason.Whole(), tt.want) {
			t.Errorf("%s: got %s: %s", tt.name, d.Verdict, d.Reason.Whole())
		}
	}
}
