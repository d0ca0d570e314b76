package scenario_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// faultsOfTheHost keep a deploy from the host that runs the system first.
func faultsOfTheHost(t *testing.T, w scenario.World, r *rig.Rig) {
	t.Helper()
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	deployer := func(script string) func(context.Context) error { return on(r.Deployer, script) }
	play(t, w, web1, []row{
		{fault: "lock held", attribute: "good", flags: budget, before: sh(fmt.Sprintf(hold, 600)), after: sh("kill $(pgrep -f '^sleep 600')"),
			want: verdict.Locked, code: 1, reason: "(tried 3 times)", stays: true},
		{fault: "lock held, old and blocking", attribute: "perl-blocking-lock", flags: budget, before: sh(fmt.Sprintf(hold, 601)), after: sh("kill $(pgrep -f '^sleep 601')"),
			want: verdict.Locked, code: 1, reason: "sleep 601", stays: true},
		// The lock of a process that has ended is not listed in a container.
		{fault: "killed switch, its child lives on", attribute: "same", flags: budget, after: sh("kill $(pgrep -f '^sleep 605')"),
			before: sh(`echo multi-user.target >/run/nixos/start-list; exec 9>>/run/nixos/switch-to-configuration.lock; flock 9; setsid sleep 605 >/dev/null 2>&1 </dev/null & exit 0`),
			want:   verdict.Locked, code: 1, reason: `"sleep 605"), which inherited it`},
		{fault: "killed switch, its child ended", attribute: "same", want: verdict.Switched},

		{fault: "wrong key", attribute: "good", before: deployer("ssh-keygen -q -t ed25519 -N '' -f /root/other"), env: "DEPLOY_SSH_KEY=/root/other",
			want: verdict.LoginRefused, code: 1, reason: "Permission denied (publickey", stays: true},
		{fault: "wrong pin under an overlay", attribute: "good", env: `DEPLOY_SSH_OVERLAY='{"nodes":{"web1":{"user":"root"}}}' DEPLOY_SSH_NODES="{\"nodes\":{\"web1\":{\"hostKey\":\"$(cut -d' ' -f1,2 /root/other.pub)\"}}}"`,
			want: verdict.HostKeyRefused, code: 1, reason: "Host key verification failed", stays: true},
		{fault: "no NixOS", attribute: "good", before: sh("mv /etc/NIXOS /etc/NOT"), after: sh("mv /etc/NOT /etc/NIXOS"), want: verdict.Unusable, code: 1, reason: "does not run NixOS", stays: true},
		{fault: "store database not writable", attribute: "slow", before: sh("mount --bind /nix/var/nix /nix/var/nix && mount -o remount,bind,ro /nix/var/nix"), after: sh("umount -l /nix/var/nix"),
			want: verdict.CopyFailed, code: 1, reason: "Read-only file system", stays: true},
		{fault: "run folder not writable", attribute: "good", before: sh("rm -rf /run/deploy-ssh; mkdir /run/deploy-ssh; mount --bind -o ro /run/deploy-ssh /run/deploy-ssh && mount -o remount,bind,ro /run/deploy-ssh"), after: sh("umount -l /run/deploy-ssh"),
			want: verdict.Unscheduled, code: 1, reason: "Read-only file system", stays: true},

		{fault: "lock held for a while", attribute: "good", before: sh(fmt.Sprintf(hold, 4)), want: verdict.Switched},
	})
}

func TestFaultsOfSystemd(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	const going = "takes its time: 2"
	const (
		busDies = "systemctl stop dbus.socket dbus.service"
		busBack = "systemctl start dbus.socket dbus.service; systemctl restart systemd-logind"
	)
	play(t, w, web1, []row{
		{fault: "bus dead before", weekly: true, attribute: "other", before: sh(busDies), after: sh(busBack), want: verdict.ActivationFailed, code: 1, reason: "Failed to open dbus connection", stays: true},
		{fault: "bus stopped during activation", attribute: "slow", at: going, during: sh(busDies), after: sh(busBack), want: verdict.Partial, code: 1, reason: "Failed to reset failed units"},
		{fault: "after the lost bus", attribute: "slow", want: verdict.Switched},
		{fault: "logind masked", weekly: true, attribute: "good", before: sh("systemctl mask --runtime systemd-logind.service; systemctl stop systemd-logind.service"), after: sh("systemctl unmask --runtime systemd-logind.service; systemctl start systemd-logind.service"),
			want: verdict.Partial, code: 1, reason: "Unable to list users with logind"},
		{fault: "slow logins", weekly: true, attribute: "other", before: sh("cp /etc/pam.d/sshd /root/pam.kept; sed -i '1i session required pam_exec.so /bin/sleep 25' /etc/pam.d/sshd; sed -i '/pam_exec/{h;d};${p;x}' /etc/pam.d/sshd"), after: sh("mv /root/pam.kept /etc/pam.d/sshd"),
			want: verdict.Switched, note: "slow login"},
		{fault: "transient units refused", weekly: true, attribute: "good", before: sh("mkdir -p /run/systemd/transient; mount --bind /run/systemd/transient /run/systemd/transient && mount -o remount,bind,ro /run/systemd/transient"), after: sh("umount -l /run/systemd/transient"),
			want: verdict.Unscheduled, code: 1, reason: "Read-only file system", stays: true},
		{fault: "systemd is well again", attribute: "good", want: verdict.Switched},
		// On some machines the signal also hits ExecStopPost, and on others it doesn't. An empty script records nothing on either.
		{fault: "all of the switch killed", attribute: "slow", at: going, during: sh("truncate -s 0 /run/deploy-ssh/*/test.end; systemctl kill -s KILL 'deploy-ssh-*-test.service'"), want: verdict.ActivationFailed, code: 1, reason: "ended without a result"},
		{fault: "switch stopped by somebody", weekly: true, attribute: "slow", at: going, during: sh("systemctl stop 'deploy-ssh-*-test.service'"), want: verdict.ActivationFailed, code: 1, reason: "signal TERM"},
		{fault: "after the killed ones, confirmed, with a stale reload-list", attribute: "good", flags: "--confirm-timeout 5m", before: sh("mkdir -p /run/nixos; echo gone.service >/run/nixos/reload-list"),
			want: verdict.Switched, check: func(ctx context.Context, _ scenario.Result) error {
				return on(web1, `await "! systemctl is-active 'deploy-ssh-*-back.service'"`)(ctx)
			}},
		{fault: "lock taken after the activation", attribute: "other", flags: budget + " --settle-time 3s", at: "^activating the configuration", during: sh("sleep 1.5;" + fmt.Sprintf(hold, 602)), after: sh("kill $(pgrep -f '^sleep 602')"),
			want: verdict.Unfinalized, code: 1, reason: "sleep 602"},
		{fault: "runs new, boots old", attribute: "other", want: verdict.Switched},
		{fault: "host crashed during the switch", attribute: "slow", at: going, flags: "--connect-timeout 10s",
			during: func(ctx context.Context) error { return errors.Join(web1.Kill(ctx), web1.Boot(ctx)) }, want: verdict.Rebooted, code: 1},
		{fault: "sshd gone during the switch", attribute: "slow", flags: "--confirm-timeout 0", at: going, during: sh("systemctl mask --runtime --now ssh.service"),
			want: verdict.NoLogin, code: 1, reason: "Connection refused", check: func(ctx context.Context, _ scenario.Result) error {
				return on(r.Deployer, "cd "+w.Flake+" && for verb in status plan; do deploy-ssh $verb .#slow 2>&1 | grep no-login: || exit; done")(ctx)
			}},
		{fault: "sshd still gone", attribute: "slow", after: sh("systemctl unmask --runtime ssh.service; systemctl start ssh.service"),
			want: verdict.Unreachable, code: 1, note: "logins stopped working with the deploy of", stays: true},
		{fault: "bus restarted while a unit starts", weekly: true, attribute: "starting", at: "^restarting sysinit-reactivation", during: sh("sleep 2; systemctl restart dbus.service"), after: sh("systemctl restart systemd-logind"),
			want: verdict.Partial, code: 1, reason: "Failed to process dbus messages while waiting for jobs"},
		{fault: "boot entry with a dead bus", weekly: true, attribute: "good", flags: "--goal boot", before: sh(busDies), after: sh(busBack), want: verdict.Staged},
		// The switch meets the frozen bus, and then the frozen logind.
		{fault: "address, bus and logind away for a while", weekly: true, attribute: "slow", at: going,
			during: func(ctx context.Context) error {
				if err := errors.Join(sh("kill -STOP $(pgrep -x 'dbus-daemon|systemd-logind')")(ctx), web1.Unplug(ctx)); err != nil {
					return err
				}
				time.Sleep(5 * time.Second)
				if err := web1.Plug(ctx); err != nil {
					return err
				}
				return sh("sleep 3; kill -CONT $(pgrep -x dbus-daemon); sleep 5; kill -CONT $(pgrep -x systemd-logind)")(ctx)
			}, want: verdict.Switched},
		{fault: "start job hangs, named meanwhile", weekly: true, attribute: "unit-hangs", flags: "--switch-timeout 50s", want: verdict.TimedOut, code: 1, reason: "start of fault.service",
			check: func(_ context.Context, got scenario.Result) error {
				if lines := strings.Join(got.Lines, "\n"); !strings.Contains(lines, "systemd is still busy with: start of fault.service (") {
					return fmt.Errorf("the job waited for was not named meanwhile:\n%s", lines)
				}
				return nil
			}},
	})
}
