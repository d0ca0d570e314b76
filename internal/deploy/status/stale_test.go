package status

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestAnOldSecretInUseIsDrift(t *testing.T) {
	stale := func(line string) change {
		in, err := host.ParseInput(line)
		if err != nil {
			t.Fatal(err)
		}
		return onHost(func(h *host.Host) { h.Stale = append(h.Stale, in) })
	}
	daemon, job := stale("app secret /s - id 1 app"), stale("setup secret /s finished id 2 setup")
	judgeAll(t, []situation{
		{"a daemon", daemon, report.Drifted, []string{"old secret /s: app", "systemctl restart app"}},
		{"a VPN", stale("tailscaled.service secret /s - id 1 tailscaled.service"), report.Drifted, []string{"systemctl restart tailscaled"}},
		{"a daemon that a job requires", stale("db secret /s finished id 3 db setup"), report.Drifted, []string{"systemctl restart db"}},
		{"a daemon and a finished job", all(daemon, job), report.Drifted, []string{"systemctl restart setup app"}},
		{"a finished job alone", job, report.Fine, []string{"old secret /s: setup"}},
		{"a timer's job", stale("backup secret /s timer id 0 backup"), report.Fine, []string{"old secret /s: backup"}},
		{"an old file", stale("app file /etc/f - id 1 app"), report.Fine, []string{"old file /etc/f: app"}},
	})
}
