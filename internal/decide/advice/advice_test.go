package advice

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// ended gives a case its verdict and cause, on a host that runs the new system and boots the old one.
func ended(v verdict.Verdict, kind cause.Kind) detail {
	return func(c *Case) {
		c.Verdict, c.Cause.Kind, c.Reason = v, kind, message.Of("why")
		c.State = verdict.State{Runs: verdict.Wanted, Boots: verdict.Old}
	}
}

// expect checks that some advice has these parts, and none of those that begin with "!".
func expect(t *testing.T, name string, a Advice, parts []string) {
	t.Helper()
	got := fmt.Sprintf("reason: %s\nstate: %s\nnext: %s\ncommands: %s.\n%s", a.Reason.Whole(), a.Meaning, a.Next, a.purposes(), lines(a.Commands...))
	for _, part := range parts {
		if part, isForbidden := strings.CutPrefix(part, "!"); strings.Contains(got, part) == isForbidden {
			t.Errorf("%s: wrong about %q\n%s", name, part, got)
		}
	}
}

func TestWhatAResultSays(t *testing.T) {
	const noCommands, serviceLines = "commands: .", "_TRANSPORT=stdout"
	var (
		appFails    = broken("app.service")
		degraded    = ended(verdict.Degraded, 0)
		noSystem    = func(c *Case) { c.State = verdict.State{Runs: verdict.None, Boots: verdict.None} }
		edited      = func(c *Case) { c.Edited = app }
		noTimer     = func(c *Case) { c.NoTimer = true }
		onlySecrets = func(c *Case) { c.Secrets = []string{"key"} }
		stepFailed  = func(c *Case) { c.FailedStep = "warm" }
		checkFailed = func(c *Case) { c.CheckFailed = true }
		variables   = func(c *Case) { c.Call.Variables = []string{"DEPLOY_SSH_KEY"} }
		refusesData = func(c *Case) { c.FailedDowngrades = downgrades }
		newKernel   = func(c *Case) { c.PendingKernel = true }
	)
	for _, tt := range []struct {
		name  string
		c     Case
		parts []string
	}{
		{"a success", after("apply", ended(verdict.Switched, 0)), []string{"runs the new system", "next: \n", noCommands}},
		{"one without a system", after("apply", ended(verdict.Switched, 0), noSystem), []string{"profiles are up to date", "!system"}},
		{"a failure without a system", after("apply", ended(verdict.AfterFailed, 0), noSystem), []string{"A step after the activation failed"}},
		{"nothing to deploy", after("apply", ended(verdict.Unchanged, 0)), []string{"already up to date"}},
		{"nothing to roll back", after("rollback", ended(verdict.Unchanged, 0)), []string{"nothing to undo", noCommands}},
		{"a rollback", after("rollback", ended(verdict.Switched, 0)), []string{"!nothing to undo"}},
		{"a spared node", after("rollback --all", ended(verdict.Unchanged, cause.Spared)), []string{"commands: roll back anyway.\nrollback web"}},
		{"one that no command can name", after("rollback", ended(verdict.Unchanged, cause.Spared), unrepeatable), []string{noCommands}},

		{"a known cause leads the reason", after("apply", ended(verdict.Unreachable, cause.NoAnswer), about("web.lan")), []string{"reason: web.lan does not answer\nwhy", "firewall"}},
		{"an unknown one", after("apply", ended(verdict.Unreachable, 0)), []string{"reason: why\n", "address and port", "commands: again."}},
		{"a stale plan is not retried", after("apply", ended(verdict.Stale, 0)), []string{"Make a new plan", noCommands}},
		{"variables are needed again", after("apply", ended(verdict.Unreachable, 0), variables), []string{"Keep DEPLOY_SSH_KEY set"}},
		{"but not without commands", after("apply", ended(verdict.Stale, 0), variables), []string{"!Keep"}},
		{"and only if there are any", after("apply", ended(verdict.Unreachable, 0)), []string{"!Keep"}},

		{"failed units", after("apply", degraded, appFails, leftFor(4)), []string{"not all of its units work", "ignoreUnits", "commands: look, go back, again, accept."}},
		{"degraded without units", after("apply", degraded, logAt(switchLog)), []string{"something is wrong", "!units", "tail -n 50"}},
		{"degraded for a known cause", after("apply", ended(verdict.Degraded, cause.HarmfulSteps), appFails), []string{"the step that broke them"}},
		{"units and an automatic rollback", after("apply", ended(verdict.WentBack, 0), appFails), []string{"Units failed, so", "--auto-rollback=false", "commands: look, again, accept."}},
		{"such a rollback without units", after("apply", ended(verdict.WentBack, 0)), []string{"!Units failed", "!ignoreUnits"}},
		{"units beside a failed activation", after("apply", ended(verdict.ActivationFailed, 0), appFails), []string{"The activation failed", "!ignoreUnits"}},
		{"an edited unit is not ignored", after("apply", degraded, appFails, edited), []string{"This deploy changed app.service.", "!ignoreUnits", "!accept"}},
		{"nor after a rollback", after("apply", ended(verdict.WentBack, 0), appFails, edited), []string{"This deploy changed app.service.", "!accept"}},
		{"an edit explains no other cause", after("apply", ended(verdict.Degraded, cause.HarmfulSteps), appFails, edited), []string{"the step that broke them", "!changed app"}},
		{"a failed downgrade", after("rollback", degraded, appFails, leftFor(4), refusesData, newKernel), []string{"app 3.0 → 2.0", "backup", "!go back", "!kernel"}},
		{"one with another cause", after("apply", ended(verdict.Unfinalized, cause.NoBootPartition), refusesData), []string{"Mount the host's boot", "!backup"}},
		{"a pending kernel", after("apply", degraded, appFails, newKernel), []string{"deploy with --reboot", "accept, reboot."}},
		{"one on this machine", after("apply", degraded, appFails, newKernel, onDeployer), []string{"--goal boot, and reboot", "!--reboot"}},
		{"no pending kernel", after("apply", degraded, appFails), []string{"!kernel"}},

		{"the switch's log is named", after("apply", ended(verdict.ActivationFailed, 0), logAt(switchLog)), []string{"log on the host: " + switchLog}},
		{"if there is one", after("apply", ended(verdict.ActivationFailed, 0)), []string{"!log on the host"}},
		{"failed units have better logs", after("apply", degraded, appFails, logAt(switchLog)), []string{"!" + switchLog}},
		{"also after a rollback", after("apply", ended(verdict.WentBack, 0), appFails, logAt(switchLog)), []string{"!" + switchLog}},

		{"a lock-out without a timer may be intended", after("apply", ended(verdict.NoLogin, 0), noTimer), []string{"on purpose, don't reboot", "commands: again."}},
		{"one with a timer is not", after("apply", ended(verdict.NoLogin, 0)), []string{"next: Fix what blocks SSH", noCommands}},
		{"one with a known cause", after("apply", ended(verdict.NoLogin, cause.NoSignature), noTimer), []string{"Unlock the agent", "!on purpose"}},
		{"one on this machine", after("apply", ended(verdict.NoLogin, cause.LocalElevation), noTimer), []string{"become root", "!SSH"}},
		{"no timer and no lock-out", after("apply", degraded, appFails, noTimer), []string{"!on purpose"}},
		{"an unsigned test login", after("apply", ended(verdict.WentBack, cause.TestLoginUnsigned)), []string{"state: No new SSH login succeeded"}},
		{"one that waits for approval", after("apply", ended(verdict.WentBack, cause.TestLoginHeld)), []string{"state: No new SSH login succeeded"}},
		{"one without a rollback", after("apply", ended(verdict.NoLogin, cause.TestLoginHeld)), []string{"!rolled back"}},
		{"the timer has fired", after("apply", ended(verdict.RolledBack, 0)), []string{"state: The host rolled back to its old system by itself.\n"}},
		{"after a rollback", after("rollback", ended(verdict.RolledBack, cause.TargetLockedOut)), []string{"undid the rollback", "commands: history."}},
		{"an ignored trial boot", after("apply", ended(verdict.RolledBack, cause.TrialIgnored)), []string{"has not been tested", "!rolled back"}},
		{"a failed fallback", after("apply", ended(verdict.RolledBack, cause.TrialFallbackFailed)), []string{"the last system that had booted"}},

		{"a rollback repeats a failed step", after("apply", ended(verdict.AfterFailed, 0), leftFor(4), stepFailed), []string{`must also pass the step "warm"`, "commands: go back, again."}},
		{"no rollback, no such warning", after("apply", ended(verdict.AfterFailed, 0), stepFailed), []string{"!--no-steps"}},
		{"nor without a failed step", after("apply", ended(verdict.AfterFailed, 0), leftFor(4)), []string{"!--no-steps", "!" + serviceLines}},
		{"a failed health check", after("apply", ended(verdict.AfterFailed, 0), leftFor(4), checkFailed), []string{"commands: look, go back, again.", serviceLines}},
		{"one that was rolled back", after("apply", ended(verdict.WentBack, cause.StepSentBack), checkFailed), []string{"commands: look, again.", serviceLines}},
		{"one beside failed units", after("apply", degraded, appFails, checkFailed), []string{"logs web -u app", "!" + serviceLines}},
		{"a rollback may lack what the check tests", after("rollback", ended(verdict.AfterFailed, cause.StepAfterRollback), checkFailed), []string{"!" + serviceLines}},

		{"only secrets have changed", after("apply", degraded, appFails, onlySecrets), []string{"Only secrets have changed (key)", "!new system"}},
		{"they break units later", after("apply", ended(verdict.Degraded, cause.LateUnits), onlySecrets, oldSecrets), []string{"next: Correct the secrets"}},
		{"or a check", after("apply", ended(verdict.AfterFailed, cause.LateCheck), onlySecrets, oldSecrets), []string{"next: Correct the secrets"}},
		{"their old values are gone", after("apply", ended(verdict.Degraded, cause.LateUnits), onlySecrets), []string{"!old values"}},
		{"they came with a system", after("apply", ended(verdict.Degraded, cause.LateUnits), oldSecrets), []string{"deploy a fix", "!Correct the secrets"}},
		{"they don't explain a reboot", after("apply", ended(verdict.Rebooted, cause.LateReboot), onlySecrets, oldSecrets), []string{"why it rebooted"}},
		{"a rollback's units wait for secrets", after("rollback", ended(verdict.Degraded, cause.AwaitedSecrets), appFails), []string{"stays drained", "commands: upload secrets, finish."}},
		{"no unit of it does", after("rollback", ended(verdict.Degraded, cause.AwaitedSecrets)), []string{"!drained"}},
		{"its units fail otherwise", after("rollback", degraded, appFails), []string{"!drained"}},
		{"a deploy's units wait for secrets", after("apply", ended(verdict.Degraded, cause.AwaitedSecrets), appFails), []string{"!rolled back", "commands: upload secrets."}},
	} {
		expect(t, tt.name, For(tt.c), tt.parts)
	}
}

func TestAnOfferedRollbackRebootsOnlyWhereItMay(t *testing.T) {
	for _, tt := range []struct {
		name      string
		c         Case
		hasBooted bool
		want      string
	}{
		{"the host has booted the bad system", after("apply"), true, "rollback web --to 4 --reboot"},
		{"it has only switched to it", after("apply"), false, "rollback web --to 4"},
		{"it is this machine", after("apply", onDeployer), true, "rollback web --to 4"},
		{"the operator forbids reboots", after("apply --reboot=never"), true, "rollback web --to 4 --reboot=never"},
	} {
		tt.c.Offer(verdict.Rollback{Destination: verdict.Destination{System: "/old", Generation: 4}, Reboots: tt.hasBooted})
		if got := lines(goBack(tt.c)); got != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}

func TestWhatStatusSaysWhereCommandsAreLimited(t *testing.T) {
	for _, tt := range []struct {
		name  string
		c     Case
		facts fact
		parts []string
	}{
		{"a reboot needs a map", after("status --target-host h", noMap), together(oldFailure, pendingKernel, hasFlake), []string{"kernel", "!apply"}},
		{"and a call that reaches the host", after("status", unreachable), together(oldFailure, pendingKernel, hasFlake), []string{"kernel", "commands: ."}},
		{"so does a deploy", after("status --target-host h", noMap), together(unfinished, hasFlake), []string{"!apply"}},
		{"a default without an earlier system", after("status"), together(mayNotBoot, func(h *brokenHost) { h.History = &verdict.History{} }), []string{"!go back"}},
		{"a failed downgrade keeps the other warnings", after("status"), together(newFailure, failedDowngrade, badSystem, badSecret), []string{stillInFlake, "corrected key", "!revert"}},
	} {
		var h brokenHost
		tt.facts(&h)
		expect(t, tt.name, ForBroken(tt.c, h.Broken), tt.parts)
	}
}
