package verdict

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestSocketOfARunningService(t *testing.T) {
	const (
		socket  = "systemd-hostnamed.socket"
		down    = " LoadState=loaded ActiveState=inactive WantedBy=sockets.target"
		refused = socket + down + " ServiceRuns=yes"
	)
	for _, tt := range []struct {
		name, unit, status string
		jobs               []string
		want               Verdict
	}{
		{"a new socket", refused, "0", nil, Switched},
		{"the switch could not start it again", refused + "\nunit-before " + socket + " ActiveState=active", "4", []string{"Failed to start " + socket}, Switched},
		{"its service is down too", socket + down, "0", nil, Degraded},
		{"an application's socket", "app.socket" + down + " ServiceRuns=yes", "0", nil, Degraded},
		{"it has a bad setting", refused + " LoadState=bad-setting", "0", nil, Degraded},
		{"it has failed", refused + " ActiveState=failed\nfailed " + socket, "4", nil, Degraded},
		{"another job has failed too", refused, "4", []string{"Failed to start " + socket, "Failed to reload app.service"}, Degraded},
		{"it doesn't explain the exit code", refused, "4", nil, Degraded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			after, err := host.Parse([]byte("running /new\nunit " + tt.unit + "\nunits-compared yes\nobserved yes\n"))
			if err != nil {
				t.Fatal(err)
			}
			got := Activation(Activated{
				Wanted: "/new", Before: "/old", After: after, Seen: true, Damage: DamageOf(after),
				Switch: Switch{Ended: true, ExitCode: "exited", ExitStatus: tt.status, Messages: Messages{RefusedJobs: tt.jobs}},
			})
			if got.Verdict != tt.want {
				t.Errorf("expected %s, got %+v", tt.want, got)
			}
			if tt.want == Switched && !strings.Contains(strings.Join(got.Notes, "\n"), "already running: "+socket) {
				t.Errorf("no note names the socket: %q", got.Notes)
			}
		})
	}
}
