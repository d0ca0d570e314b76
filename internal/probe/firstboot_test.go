package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestFirstBootJobs(t *testing.T) {
	jobs := func(lines ...string) func(*machine) {
		return func(h *machine) { h.Answer("systemctl", "*list-jobs", scripttest.Print(lines...)) }
	}
	for _, e := range []example{
		{name: "no job", prepare: jobs()},
		{name: "other jobs", prepare: jobs("7 backup.service start running", "8 nextcloud-init.service start waiting")},
		{name: "amazon-init runs", prepare: jobs("7 amazon-init.service start running"), want: "amazon-init.service"},
		{name: "cloud-init has yet to run", prepare: jobs(" 9 cloud-final.service start waiting", "10 a.mount start running"), want: "cloud-final.service"},
		{name: "systemd doesn't answer", prepare: func(h *machine) { h.StandIn("systemctl", "exit 1") }, want: "failed"},
		{name: "a Mac", files: tree{"/run/systemd/system": absent}},
	} {
		scripttest.Each(t, e.name, func(t *testing.T, h *machine) {
			h.Put(tree{"/run/systemd/system": folder})
			e.applyTo(h)
			if got := strings.TrimSpace(h.Output("(\n" + FirstBootJobs + "\n) || echo failed")); got != e.want {
				t.Errorf("expected %q, got %q", e.want, got)
			}
		})
	}
}
