package status

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestHostsThatAreNotWell(t *testing.T) {
	failsAtBoot := func(_ *Readings, h *host.Host) { h.BootLog.Snippets = []string{"setupSecrets"} }
	checkFails := beside(drift.Item{Step: "api", State: drift.Differs, Saw: "wrong key hunter2"})
	noSecrets := func(knowsAll bool) change {
		return func(r *Readings, _ *host.Host) { r.Plan.NoSecrets, r.KnowsAllSecrets = true, knowsAll }
	}
	reloadFails := func(_ *Readings, h *host.Host) {
		h.Units, h.Compared = host.Units{{Name: app, Active: "active", ReloadFailed: true}}, true
	}
	rollbackFails := func(r *Readings, h *host.Host) {
		all(bootsOld, tried, unproven, reloadFails)(r, h)
		before := verdict.SystemSnapshot(*h)
		h.Running, h.Unproven.Systems = oldSystem, []string{newSystem, oldSystem}
		h.Changes = append(h.Changes, host.Change{Step: host.ChangeActivates, Purpose: host.ForRollback, Generation: 2, Deploy: "e", System: oldSystem, Before: before})
	}
	untrusted := func(r *Readings, _ *host.Host) { r.Node.LeftOut = []string{"steps"} }
	for _, tt := range []struct {
		name        string
		change      change
		condition   report.Condition
		exitCode    int
		says, omits string
	}{
		{"a failed activation at boot", failsAtBoot, report.Broken, 7, "failed at boot (setupSecrets)", "rollback"},
		{"a deploy helps, although a check fails", all(failsAtBoot, checkFails), report.Broken, 7, "deploy-ssh apply web", "rollback"},
		{"but not of another system", all(failsAtBoot, runsOld), report.Broken, 7, "deploy-ssh plan web", "deploy-ssh apply"},
		{"a boot without a log", func(_ *Readings, h *host.Host) { h.BootLog.Missing = true }, report.Fine, 0, "^$", "boot"},
		{"a failed unit", fails(app), report.Broken, 7, app, "drift"},
		{"a failed reload", all(bootsOld, tried, unproven, reloadFails), report.Broken, 7, "rollback web --to 2", "systemctl reboot"},
		{"with a new kernel", all(bootsOld, tried, unproven, reloadFails, func(_ *Readings, h *host.Host) { h.RebootPending = []string{"kernel"} }), report.Broken, 7, app, "--reboot"},
		{"that fails in the rollback too", rollbackFails, report.Broken, 7, "systemctl reboot", "deploy-ssh rollback"},
		{"one crash", crashes(app), report.Restarting, 0, app, "drift"},
		{"--no-secrets", noSecrets(false), report.Unchecked, 0, "secrets were not compared", "drift"},
		{"on a node without any", noSecrets(true), report.Fine, 0, "^$", "secrets"},
		{"--untrusted", untrusted, report.Unchecked, 0, "left out: steps", "drift"},
		{"a check's output", checkFails, report.Broken, 7, "hunter2", "unchecked"},
		{"which may have a secret", all(checkFails, noSecrets(false)), report.Broken, 7, "check fails: api", "hunter2"},
	} {
		s := Judge(readingsOf(tt.change), call)
		code := report.Summarize([]report.Status{s}, false, 0).ExitCode
		if said := text(s); s.Condition != tt.condition || code != tt.exitCode || !strings.Contains(said, tt.says) || strings.Contains(said, tt.omits) {
			t.Errorf("%s: %s, exit code %d\n%s", tt.name, s.Condition, code, said)
		}
	}
}
