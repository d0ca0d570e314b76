package status

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
)

func puts(text nodemap.Text) change {
	return inRun(func(r *Readings) { r.Node.After = []nodemap.Step{{Name: "motd", Put: &nodemap.Put{Text: text}}} })
}

// recorded gives the running system a deploy record.
func recorded(checks []uint32) change {
	return onHost(func(h *host.Host) {
		h.Origins = []host.Origin{{System: h.Running, Deployed: &host.Stamp{Time: time.Unix(1000, 0), Checks: checks}}}
	})
}

var unreadSecrets = inRun(func(r *Readings) { r.SecretsUnread, r.KnowsAllSecrets = true, false })

func TestADeployOnlyOfWhatTheHostHas(t *testing.T) {
	noDeploy := []string{plan, "!" + deploy}
	for _, trouble := range []change{loaderFailed, failedDeploy, all(failedDeploy, fails(app), pending("kernel"))} {
		judgeAll(t, []situation{
			{"it has the flake", trouble, report.Broken, []string{deploy, "!" + plan}},
			{"another system", all(trouble, changedFlake), report.Broken, noDeploy},
			{"another specialisation", all(trouble, offersGPU, asksFor("gpu")), report.Broken, noDeploy},
			{"another profile", all(trouble, home(host.Profile{Package: "/home"})), report.Broken, noDeploy},
			{"an unreadable profile", all(trouble, home(host.Profile{Unread: "no user"})), report.Broken, noDeploy},
			{"a file that was repaired by hand", all(trouble, beside(editedMotd)), report.Broken, noDeploy},
			{"another secret", all(trouble, secret(host.SecretChanged)), report.Broken, noDeploy},
			{"a secret that the flake lacks", all(trouble, secret(host.SecretExtra)), report.Broken, noDeploy},
			{"a missing secret", all(trouble, secret(host.SecretMissing)), report.Broken, noDeploy},
			{"unread secrets", all(trouble, unreadSecrets), report.Broken, noDeploy},
			{"an untrusted map", all(trouble, inRun(func(r *Readings) { r.Node.LeftOut = []string{"secrets"} })), report.Broken, noDeploy},
			{"no evaluation", all(trouble, noEval), report.Broken, noDeploy},
		})
	}
}

func TestWhatCountsAsRepaired(t *testing.T) {
	stepFailed := all(bootsOld, tried, unproven, remembers(host.Failure{System: newSystem, NewSystem: true, Verdict: "after-failed", Step: "healthy"}))
	judgeAll(t, []situation{
		{"a check passes", all(stepFailed, beside(drift.Item{Step: "healthy", State: drift.Same})), report.Broken, []string{"working again: healthy", deploy + "\n" + rollback}},
		{"a step without a check", stepFailed, report.Broken, []string{"!working again", rollback + "\n" + deploy}},
		{"somebody has stopped the service", all(failedDeploy, units(host.Unit{Name: app, Active: "inactive"})), report.Broken, []string{"!working again"}},
		{"it still refuses its reload", all(failedDeploy, func(_ *Readings, h *host.Host) { h.Compared, h.RefusedReloads = true, []host.LoggedLine{{Unit: app}} }),
			report.Broken, []string{"!working again", "refused its reload", "systemctl restart app.service"}},
		{"it is ignored by now", all(failedDeploy, fails(app), ignored), report.Broken, []string{"!working again"}},
		{"it is between two crashes", all(failedDeploy, crashes(app)), report.Broken, []string{"!working again", "!" + deploy}},
		{"the flake is ahead", all(failedDeploy, changedFlake), report.Broken, []string{plan + "\n" + rollback}},
		{"the check is named once", all(stepFailed, failedCheck), report.Broken, []string{"check fails: healthy", "!the step \"healthy\" failed"}},
		{"a check still fails", all(failedDeploy, failedCheck), report.Broken, []string{"!working again", "!" + deploy}},
	})
}

func TestChecksThatAreNotDeployedYet(t *testing.T) {
	step := nodemap.Step{Name: "healthy", Check: &nodemap.Check{Port: 80}}
	failing := all(failedCheck, inRun(func(r *Readings) { r.Node.After = []nodemap.Step{step} }))
	renamed, edited := step, step
	renamed.Name, edited.Check = "up", &nodemap.Check{Port: 81}
	none := recorded([]uint32{})
	judgeAll(t, []situation{
		{"it comes with the new system", all(runsOld, failing, none), report.Outdated, []string{"check not deployed yet: healthy", plan}},
		{"beside a failed unit", all(runsOld, failing, none, fails(app)), report.Broken, []string{"^broken: failed: app", "systemctl start app", "!check fails: healthy"}},
		{"the host was deployed with it", all(runsOld, failing, recorded(colleagues.CheckDigests(step))), report.Broken, nil},
		{"under another name", all(runsOld, failing, recorded(colleagues.CheckDigests(renamed))), report.Broken, nil},
		{"with another port", all(runsOld, failing, recorded(colleagues.CheckDigests(edited))), report.Broken, nil},
		{"with a profile", all(runsOld, failing, none, home(host.Profile{Deployed: &host.Stamp{Checks: colleagues.CheckDigests(step)}})), report.Broken, nil},
		{"an earlier release has deployed", all(runsOld, failing, recorded(nil)), report.Broken, nil},
		{"another tool has", all(runsOld, failing), report.Broken, nil},
		{"the flake has nothing else for the host", all(failing, none), report.Broken, nil},
	})
}

func TestTheOutputOfChecksAndSecrets(t *testing.T) {
	judgeAll(t, []situation{
		{"an unread secret", all(failedCheck, unreadSecrets), report.Broken, []string{"check fails: healthy", "!502"}},
		{"another value on the host", all(failedCheck, secret(host.SecretChanged)), report.Broken, []string{"check fails: healthy", "!502"}},
		{"no answer", all(beside(drift.Item{Step: "healthy", State: drift.Unread, Saw: "502"}), unreadSecrets), report.Broken, []string{"can't check", "!502"}},
	})
}

func TestWithTrouble(t *testing.T) {
	stopped := units(host.Unit{Name: "cron.service", Stopped: true, Active: "inactive"}, host.Unit{Name: "shop.service", Stopped: true, Active: "inactive"})
	downgraded := remembers(host.Failure{Downgrades: map[string][]string{newSystem: {"app 3 → 2"}}})
	for answer, situations := range map[string][]situation{
		"looping app.service\nnever-steady app.service\n": {
			{"since the deploy", crashes(app), report.Broken, []string{"keeps failing since the last deploy", rollback, "!" + deploy}},
			{"in the pause before a restart", fails(app), report.Broken, []string{rollback}},
			{"after a downgrade", all(crashes(app), downgraded), report.Broken, []string{"!deploy-ssh rollback"}},
			{"ignored", all(crashes(app), ignored), report.Fine, []string{"^$"}},
		},
		"looping app.service\n": {{"for another reason", crashes(app), report.Restarting, []string{"keeps failing: app.service", "!rollback"}}},
		"recovered app.service\nnever-steady app.service\n": {
			{"recovered", crashes(app), report.Fine, []string{"^fine: recovered from a crash: app.service$"}},
			{"after a failed deploy", all(failedDeploy, crashes(app)), report.Broken, []string{"working again", deploy + "\n" + rollback}},
			{"down for good", fails(app), report.Broken, []string{"!recovered"}},
		},
		"follows shop.service\n":               {{"followers", all(fails(app), stopped), report.Broken, []string{"1 unit down as a result", "purpose: cron.service\n", "start app shop'$"}}},
		"log installing\nlog error: private\n": {{"a log", loaderFailed, report.Broken, []string{"update failed > installing\nerror: hidden\n"}}},
	} {
		for _, tt := range situations {
			tt.check(t, Judge(readingsOf(tt.host).WithTrouble(answer, strings.NewReplacer("private", "hidden").Replace), call))
		}
	}
}

func TestTroubleInputs(t *testing.T) {
	failedEntry := all(loaderFailed, runs(ended("boot", "1", newSystem)))
	rolledBack := onHost(func(h *host.Host) { h.Origins[0].RolledBack = &host.Stamp{} })
	for _, tt := range []struct {
		name, input string
		host        change
		want        any
	}{
		{"a healthy host", "log", all(), nil},
		{"a deploy under way", "log", all(fails(app), held), nil},
		{"a failed boot loader", "log", failedEntry, "/run/deploy-ssh/d/boot.log"},
		{"its log could show a secret", "log", all(failedEntry, secret(host.SecretChanged)), nil},
		{"the last deploy", "old", all(crashes(app), recorded(nil)), oldSystem},
		{"a rollback is no deploy", "deployed", all(crashes(app), recorded(nil), rolledBack), int64(0)},
	} {
		if got := readingsOf(tt.host).TroubleInputs()[tt.input]; got != tt.want {
			t.Errorf("%s: expected %v, got %v", tt.name, tt.want, got)
		}
	}
}
