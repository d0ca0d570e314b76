package status

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestAnOldSecretInUseIsDrift(t *testing.T) {
	stale := func(in host.Input) change {
		return onHost(func(h *host.Host) { h.Stale = append(h.Stale, in) })
	}
	secret := func(unit string, rank int, obstacle host.Obstacle, blocker string) change {
		return stale(host.Input{Unit: unit, Kind: host.SecretInput, Path: "/s", Rank: rank, Manual: obstacle != "", Obstacle: obstacle, Blocker: blocker})
	}
	daemon, job := secret("app", 1, "", ""), secret("setup", 2, host.FinishedJob, "setup")
	judgeAll(t, []situation{
		{"a daemon", daemon, report.Drifted, []string{"old secret /s: app", "systemctl restart app"}},
		{"a VPN", secret("tailscaled.service", 1, host.NeededForLogin, "tailscaled.service"), report.Drifted, []string{"systemctl restart tailscaled"}},
		{"a daemon that a job requires", secret("db", 3, host.FinishedJob, "setup"), report.Drifted, []string{"systemctl restart db"}},
		{"a daemon and a finished job", all(daemon, job), report.Drifted, []string{"systemctl restart setup app"}},
		{"a finished job alone", job, report.Fine, []string{"old secret /s: setup"}},
		{"a timer's job", secret("backup", 0, host.TimerJob, "backup"), report.Fine, []string{"old secret /s: backup"}},
		{"an old file", stale(host.Input{Unit: "app", Kind: host.FileInput, Path: "/etc/f"}), report.Fine, []string{"old file /etc/f: app"}},
	})
}
