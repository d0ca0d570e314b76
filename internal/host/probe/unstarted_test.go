package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// The activation began at second 900. A name with a slash stands for a service in a container.
func TestServicesThatHaveNotRun(t *testing.T) {
	const (
		note = "/run/deploy-ssh/d1/test.before"
		job  = inactive + "TriggeredBy=a.timer "
	)
	for _, tt := range []struct {
		name, service, timer string
		files                tree
		want                 string
	}{
		{name: "a job that waits for its timer", service: job, want: "a"},
		{name: "it ran last night", service: job + "InactiveEnterTimestampMonotonic=9", want: "a"},
		{name: "its ExecStartPre has run", service: job + "InactiveEnterTimestampMonotonic=901000000"},
		{name: "it runs", service: "TriggeredBy=a.timer"},
		{name: "it has failed", service: job + failed},
		{name: "it is about to start", service: job + "Job=7"},
		{name: "a socket can start it", service: inactive + "TriggeredBy=a.timer,a.socket"},
		{name: "it is wanted, so its start has failed", service: job + "WantedBy=multi-user.target"},
		{name: "systemd may have unloaded it", service: inactive},
		{name: "together with its timer", service: job, timer: inactive},
		{name: "the time of the activation is unknown", service: job, files: tree{note: absent}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *machine) {
			h.Put(tree{note: "900000\n"})
			h.Put(tt.files)
			h.SetUnits(units{"a.service": tt.service, "a.timer": tt.timer})
			if got := strings.TrimSpace(h.Run(script("unstarted.sh", shell.Vars{"id": "d1", "names": "a missing ./a"})).Stdout); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}
