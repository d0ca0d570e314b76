package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// The activation began at second 900. A name with a slash stands for a service in a container.
func TestServicesThatHaveNotRun(t *testing.T) {
	const (
		note   = "/run/deploy-ssh/d1/test.before"
		never  = "InactiveExitTimestampMonotonic=0 "
		before = "InactiveExitTimestampMonotonic=8 "
		since  = "InactiveExitTimestampMonotonic=901000000 InactiveEnterTimestampMonotonic=902000000 "
		job    = inactive + never + "TriggeredBy=a.timer "
	)
	for _, tt := range []struct {
		name, service, timer string
		files                tree
		want                 string
	}{
		{name: "a job that waits for its timer", service: job, want: "unstarted down waits"},
		{name: "it ran last night", service: job + before + "InactiveEnterTimestampMonotonic=9", want: "unstarted down waits"},
		{name: "its ExecStartPre has run", service: job + since},
		{name: "it runs since before", service: before + "TriggeredBy=a.timer", want: "unstarted"},
		{name: "it has failed since", service: job + since + failed},
		{name: "it is about to start", service: job + "Job=7"},
		{name: "a socket can start it", service: job + "TriggeredBy=a.timer,a.socket", want: "unstarted down"},
		{name: "it is wanted, but a dependency has failed", service: inactive + never + "WantedBy=multi-user.target", want: "unstarted down"},
		{name: "the switch has only stopped it", service: inactive + before + "InactiveEnterTimestampMonotonic=901000000", want: "unstarted down"},
		{name: "systemd may have unloaded it", service: inactive + never},
		{name: "together with its timer", service: job, timer: inactive},
		{name: "the time of the activation is unknown", service: job, files: tree{note: absent}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *machine) {
			h.Put(tree{note: "900000\n"})
			h.Put(tt.files)
			h.SetUnits(units{"a.service": tt.service, "a.timer": tt.timer})
			starts := host.ParseStarts(h.Run(script("unstarted.sh", shell.Vars{"id": "d1", "names": "a missing ./a"})).Stdout)
			for service, want := range map[string]string{"a": tt.want, "missing": "", "./a": ""} {
				var got []string
				for i, holds := range []bool{starts.HasNotStarted(service), starts.StayedDown(service), starts.WaitsForTimer(service)} {
					if holds {
						got = append(got, []string{"unstarted", "down", "waits"}[i])
					}
				}
				if strings.Join(got, " ") != want {
					t.Errorf("%s: expected %q, got %q", service, want, got)
				}
			}
		})
	}
}
