package verdict

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestStoppedGuests(t *testing.T) {
	for _, tt := range []struct {
		name          string
		lost, removed []string
		isRollback    bool
		want          string
	}{
		{"none", nil, nil, false, `^switched false  \[]$`},
		{"one stays down", []string{"shop"}, []string{"job"}, false, `^degraded true .*did not come back: shop \[.*: job]$`},
		{"a throwaway one", nil, []string{"job"}, false, `^switched false  \[.*: job]$`},
		{"in a rollback", []string{"shop"}, []string{"job"}, true, `^switched false  \[.*: shop, job]$`},
	} {
		after := host.Host{LostGuests: tt.lost, RemovedGuests: tt.removed}
		after.Running = "/new"
		blame := Blame{IsRollback: tt.isRollback}
		for phase, d := range map[string]Decision{
			"switch":  Activation(Activated{Wanted: "/new", After: after, Seen: true, Blame: blame, Switch: Switch{Ended: true, ExitCode: "exited", ExitStatus: "0"}}),
			"restart": Renewal(Renewed{Wanted: "/new", After: after, Blame: blame}),
		} {
			got := fmt.Sprintf("%s %t %s %v", d.Verdict, d.Cause.Kind == cause.StoppedGuests, d.Reason.Whole(), d.Notes)
			if !regexp.MustCompile(tt.want).MatchString(got) {
				t.Errorf("%s, after a %s: expected %s, got %s", tt.name, phase, tt.want, got)
			}
		}
	}
}
