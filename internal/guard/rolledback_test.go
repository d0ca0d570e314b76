package guard

import (
	"testing"
	"time"
)

func TestWaitingForTheRollbackWithoutRoot(t *testing.T) {
	const link = "/run/systemd/units/invocation:deploy-ssh-d1-back.service"
	waiting := files{link: "-> id", currentSystem: "-> " + newSystem}
	const switchBack = "ln -sfn " + oldSystem + " " + currentSystem
	runCases(t, only(func(g Guard) string { return g.RolledBackScript(10 * time.Second) }), []scriptCase{
		{name: "it has ended"},
		{name: "the old system's link comes before its units", before: waiting, at: map[int]string{2: switchBack, 6: "rm " + link}, takes: 6},
		{name: "somebody confirms the new system", before: waiting, at: map[int]string{2: "rm " + link}, takes: 2, status: 1},
		{name: "it never ends", before: waiting, at: map[int]string{2: switchBack}, takes: 10, status: 1},
		{name: "systemd doesn't answer", systemctl: lines{"-P ActiveState show *", "exit 1"}, takes: 10, status: 1},
	})
}
