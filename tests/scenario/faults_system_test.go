package scenario_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// Systems that go wrong by themselves, and hosts that can't be switched, looked into or written to.
func TestFaultsOfTheSystem(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	play(t, w, web1, []row{
		{fault: "inhibited", attribute: "inhibitor-b", want: verdict.Refused, code: 1, reason: "dbus -> broker", stays: true},
		{fault: "wrong architecture", attribute: "wrong-system", want: verdict.Refused, code: 1, reason: "aarch64-linux", stays: true},
	})
	faultsOfTheHost(t, w, r)
	play(t, w, web1, []row{
		{fault: "unit's start job cancelled", attribute: "unit-cancelled", flags: "--settle-time 2s", want: verdict.Degraded, code: 4, reason: "did not start: fault.service"},
		{fault: "activate missing", attribute: "activate-missing", want: verdict.ActivationFailed, code: 1, reason: "exit code 0"},
		// Exit codes as the host passes them on. TestActivation has the whole table.
		{fault: "exit 1, moved", attribute: "says-failed-moved", want: verdict.Partial, code: 1, reason: "exit code 1"},
		{fault: "loader slow", attribute: "loader-slow", flags: "--boot-timeout 1s", want: verdict.Unfinalized, code: 1, reason: "left it alone"},
		{fault: "loader slow, ended since", attribute: "loader-slow", before: on(web1, "await '! systemctl list-units --plain --no-legend \"deploy-ssh-*-boot.service\" | grep -q .'"),
			want: verdict.Unchanged},
		{fault: "huge log", weekly: true, attribute: "log-huge", want: verdict.Switched},
		{fault: "binary log", weekly: true, attribute: "log-binary", want: verdict.Switched},
	})
}

// False successes that were found by trying: failures that only look old, that come late or
// that can't be seen.
func TestFaultsThatHide(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	play(t, w, web1, []row{
		{fault: "a unit fails", attribute: "unit-fails", want: verdict.Degraded, code: 4, reason: "fault.service"},
		{fault: "a repair that repairs nothing", attribute: "broken2", want: verdict.Degraded, code: 4, reason: "fault.service"},
		{fault: "the failure wiped by hand", attribute: "broken2", before: sh("systemctl reset-failed"), want: verdict.Degraded, code: 4, reason: "fault.service"},
		{fault: "repaired at last", attribute: "good", want: verdict.Switched},
		{fault: "a unit says why it fails", weekly: true, attribute: "billing", want: verdict.Degraded, code: 4, reason: "billing.service failed: no database on port 5432\n",
			stays: true, check: func(ctx context.Context, got scenario.Result) error {
				return errors.Join(
					on(r.Deployer, "deploy-ssh report --html /tmp/run.html && grep -q 'failed: no database' /tmp/run.html && grep -q 'activating the configuration' /tmp/run.html")(ctx),
					paste(ctx, w, got, "look", 0, "no database on port 5432"),
					paste(ctx, w, got, "again", 4, "billing.service"),
					on(r.Deployer, "cd "+w.Flake+" && DEPLOY_SSH_CONFIG="+w.ClientConfig+" deploy-ssh status .#billing >/tmp/status; "+
						"cat /tmp/status; grep -q 'logs .* -u billing' /tmp/status && grep -q 'rollback .* --to [0-9]' /tmp/status")(ctx),
					paste(ctx, w, got, "go back", 0, "rolled back"),
					paste(ctx, w, got, "go back", 0, "unchanged"))
			}},
		{fault: "a failure, accepted", attribute: "old", flags: "--accept-degraded", want: verdict.Switched, note: "accepted: failed units: old.service"},
		{fault: "looked at again", attribute: "old", want: verdict.Unchanged, note: "old.service", stays: true},
		{fault: "a failure two seconds after the start, behind an old one", attribute: "oldDies", flags: "--settle-time " + nodemap.DefaultSettle.String(), want: verdict.Degraded, code: 4, reason: "late.service"},
		{fault: "a failed activation behind an old failure", attribute: "oldActivate", want: verdict.ActivationFailed, code: 1, reason: "activation snippet 'fault' failed",
			check: func(ctx context.Context, got scenario.Result) error {
				return paste(ctx, w, got, "look", 0, "Failed to run activate script")
			}},
		// A system that is booted already, after others whose activation failed, is no repair either.
		{fault: "boot entry first", attribute: "broken2", flags: "--goal boot", want: verdict.Staged},
		{fault: "then an activation that fails", attribute: "broken2", want: verdict.Degraded, code: 4, reason: "fault.service", note: "a reboot starts the new system"},
		{fault: "and is no better when looked at again", attribute: "broken2", want: verdict.Degraded, code: 4, reason: "fault.service"},
		{fault: "failed units can't be listed", attribute: "blind", flags: "--settle-time 4s", after: sh("chmod +x /usr/bin/systemctl"), want: verdict.Unknown, code: 3, reason: "could not be listed"},
		{fault: "deployer killed while units settle", attribute: "dies6", flags: "--settle-time 8s", before: func(ctx context.Context) error {
			pid, err := start(ctx, r, "dies6 --settle-time 10s")
			if err == nil {
				_, err = web1.Sh(ctx, "await 'grep -x 25.11.test-dies6 /run/current-system/nixos-version && ls /run/deploy-ssh/*-*/test.result'")
			}
			if err == nil {
				_, err = r.Deployer.Sh(ctx, "kill -KILL "+pid)
			}
			return err
		}, want: verdict.Degraded, code: 4, reason: "late.service"},
		{fault: "no room for the result", attribute: "slow", at: "takes its time: 2",
			before: sh("rm -rf /run/deploy-ssh; mkdir -m 0700 /run/deploy-ssh; mount -t tmpfs -o size=512k,mode=0700 tmpfs /run/deploy-ssh"),
			during: sh("head -c 1000000 /dev/zero >/run/deploy-ssh/fill 2>/dev/null; true"),
			// The rollback timer has its log open, and can outlive the deploy for a moment.
			after: sh("await 'umount /run/deploy-ssh'"),
			// The result has a page of its own; the boot entry's run has none to begin with.
			want: verdict.Unfinalized, code: 1, reason: "No space left on device"},
		{fault: "rebooted while the boot entry is made", attribute: "loader-slow", at: "^finished switching\\|^the following new units\\|^setting up", during: sh("await 'grep . /run/deploy-ssh/*-*/boot.log' && exec systemctl reboot --force"),
			want: verdict.Rebooted, code: 1},
		{fault: "lock held longer than the limit", weekly: true, attribute: "other", flags: "--switch-timeout 3s", before: sh(fmt.Sprintf(hold, 604)), after: sh("kill $(pgrep -f '^sleep 604')"),
			want: verdict.Locked, code: 1, reason: "sleep 604", stays: true, check: func(ctx context.Context, _ scenario.Result) error {
				return on(web1, `[ -z "$(systemctl list-units --state=failed --plain --no-legend 'deploy-ssh-*')" ]`)(ctx)
			}},
		{fault: "nothing left behind", attribute: "good", want: verdict.Switched, check: func(ctx context.Context, _ scenario.Result) error {
			return on(web1, `! ls -d /nix/var/nix/gcroots/deploy-ssh-2* 2>/dev/null`)(ctx)
		}},
	})
}
