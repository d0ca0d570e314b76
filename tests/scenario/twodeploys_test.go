package scenario_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Two deploys at once on one host: the later one waits for the first, and follows one that was killed. A switch by hand
// takes no hold.
func TestFaultsOfTwoDeploys(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	// second starts another deploy in the background.
	second := func(call string) func(context.Context) error {
		return on(r.Deployer, "rm -f /root/second.log; cd "+rigworld.Flake+" && (setsid deploy-ssh .#"+call+" --settle-time 0s >/root/second.log 2>&1 </dev/null; echo exit $? >>/root/second.log) >/dev/null 2>&1 & exit 0")
	}
	behind := func(attribute string) func(context.Context) error {
		return func(ctx context.Context) error {
			// An earlier run's log would pass for this one's.
			_, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh/*-*")
			if err == nil {
				err = second(attribute)(ctx)
			}
			if err == nil {
				_, err = web1.Sh(ctx, "await 'grep \"takes its time: 1\" /run/deploy-ssh/*-*/test.log'")
			}
			return err
		}
	}
	const ended = "await 'grep ^exit /root/second.log'; "
	good := on(r.Deployer, ended+"grep -q '^exit 0' /root/second.log || { cat /root/second.log >&2; exit 1; }")
	boots := func(name string) func(context.Context, scenario.Result) error {
		return func(ctx context.Context, _ scenario.Result) error {
			return on(web1, `case $(readlink -f /nix/var/nix/profiles/system) in *.`+name+`) ;; *) exit 1 ;; esac; case $(`+scenario.BootEntry+`) in *.`+name+`) ;; *) exit 1 ;; esac`)(ctx)
		}
	}
	const settling = "^restarting sysinit-reactivation"
	play(t, w, web1, []row{
		{fault: "somebody switches by hand while units settle", attribute: "good", flags: "--settle-time 6s", at: settling,
			during: on(web1, "await 'ls /run/deploy-ssh/*-*/test.result'; first=$(readlink -f /nix/var/nix/profiles/system-1-link); nix-env -p /nix/var/nix/profiles/system --set $first && $first/bin/switch-to-configuration switch"),
			want:   verdict.Superseded, code: 1, reason: "test-first"},
		{fault: "another boot entry while one is made", attribute: "loader-slow", flags: "--goal boot", at: "^Not checking\\|^updating", during: second("good --goal boot"), after: good,
			want: verdict.Staged, check: boots("test-good")},
		{fault: "the profile set by hand while a boot entry is made", attribute: "loader-slow", flags: "--goal boot", at: "^Not checking\\|^updating",
			during: on(web1, "nix-env -p /nix/var/nix/profiles/system --set $(readlink -f /nix/var/nix/profiles/system-1-link)"), want: verdict.Superseded, code: 1, reason: "test-first"},
		// The later one has the last word, and waits for the first to end.
		{fault: "another deploy of another system, and status meanwhile", attribute: "other", before: func(ctx context.Context) error {
			err := behind("slowPage")(ctx)
			if err == nil {
				_, err = r.Deployer.Sh(ctx, "cd "+rigworld.Flake+" && (deploy-ssh status .#other >/root/status 2>&1; echo exit $? >>/root/status) >/dev/null 2>&1 & exit 0")
			}
			return err
		}, want: verdict.Switched, check: func(ctx context.Context, _ scenario.Result) error {
			out, err := r.Deployer.Sh(ctx, "await 'grep ^exit /root/status'; cat /root/status")
			if err == nil && (!strings.Contains(out, "deploying") || !strings.Contains(out, "is under way") || strings.Contains(out, "not finished")) {
				err = fmt.Errorf("status of a running switch:\n%s", out)
			}
			return err
		}},
		// Only the one that follows can tell the host that the activation went well.
		{fault: "the deployer of the same system was killed", attribute: "slow", before: func(ctx context.Context) error {
			if _, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh/*-*"); err != nil {
				return err
			}
			pid, err := start(ctx, r, "slow")
			if err == nil {
				_, err = r.Deployer.Sh(ctx, "await 'grep \"takes its time: 1\" /root/run.log' && kill -KILL "+pid)
			}
			return err
		}, want: verdict.Switched, note: "followed it", check: func(ctx context.Context, _ scenario.Result) error {
			return nothingLeft(ctx, w, "slow")
		}},
	})
}
