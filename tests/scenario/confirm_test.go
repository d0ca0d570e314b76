package scenario_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

func TestConfirm(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	t.Run("without a deployer", func(t *testing.T) { confirmWithoutDeployer(t, w, r) })
	t.Run("by a later deploy", func(t *testing.T) { confirmedByALaterDeploy(t, w, r) })
	t.Run("behind a firewall", func(t *testing.T) { confirmBehindAFirewall(t, w, r) })
	runWeekly(t, "settings in the map", func(t *testing.T) { settingsInTheMap(t, w) })
	runWeekly(t, "only for a lost login", func(t *testing.T) {
		play(t, w, r.Host("web1"), []row{
			{fault: "services settle for longer than the host waits", attribute: "other", flags: "--confirm-timeout 12s --settle-time 16s", want: verdict.Switched},
		})
	})
	t.Run("at a second try", func(t *testing.T) {
		web1 := r.Host("web1")
		play(t, w, web1, []row{
			{fault: "the unit that locks us out fails", attribute: "locksLater", want: verdict.Degraded, code: 4},
			{fault: "and then starts", attribute: "locksLater", flags: "--confirm-timeout 3s", before: on(web1, "touch /run/lock-out"), want: verdict.RolledBack, code: 1},
		})
	})
}

// noWayBack is a script that fails if the host still waits for a login.
const noWayBack = `for run in /run/deploy-ssh/*-*; do [ ! -e $run/back.sh ] || [ -L $run/decided ] || exit 1; done`

// The new system's firewall drops logins: they hang and are not refused, and the open
// connection may survive or freeze. The host goes back by itself, and the verdict says so
// whenever the next login gets through.
func confirmBehindAFirewall(t *testing.T, w scenario.World, r *rig.Rig) {
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	const up = "units were started: .*firewall"
	play(t, w, web1, []row{
		{fault: "logins hang until the host is back", attribute: "dropsNew", flags: "--confirm-timeout 3s", before: sh("touch /run/firewall-stays"), at: up,
			during: sh(`await 'ls /run/deploy-ssh/*-*/back.result'
rm /run/firewall-stays; for f in -4 -6; do for p in 76 77; do while ip $f rule del pref $p 2>/dev/null; do :; done; done; done`),
			want: verdict.RolledBack, code: 1, reason: "within 3s of the activation", stays: true},
		{fault: "logins hang and the look comes late", attribute: "dropsNew", flags: "--confirm-timeout 2s --settle-time 6s", want: verdict.RolledBack, code: 1, reason: "within 2s of the activation", stays: true},
		{fault: "the open connection freezes, too", attribute: "dropsAll", flags: "--keepalive-timeout 6s --connect-timeout 10s --reconnect-timeout 30s",
			want: verdict.RolledBack, code: 1, reason: "within 5s of the activation", note: "reconnected", stays: true},
		{fault: "fragile", attribute: "fragile", want: verdict.Switched, note: "rolled back by itself"},
		{fault: "the old system comes back with a failed unit", attribute: "dropsNew", flags: "--confirm-timeout 10s", at: up, during: sh("touch /run/broken"),
			want: verdict.RolledBack, code: 1, reason: "newly failed: fragile.service", stays: true},
	})
}

// A host goes back by itself, also when the deployer is gone. A later
// status says so.
func confirmWithoutDeployer(t *testing.T, w scenario.World, r *rig.Rig) {
	web1 := r.Host("web1")
	ctx := t.Context()
	before := running(t, ctx, web1)
	pid, err := start(ctx, r, "slower --confirm-timeout 3s")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := web1.Sh(ctx, "await 'grep \"takes its time: 3\" /run/deploy-ssh/*-*/test.log'"); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Deployer.Sh(ctx, "kill -KILL "+pid); err != nil {
		t.Fatal(err)
	}
	if out, err := web1.Sh(ctx, "await '[ -e /run/deploy-ssh/*-*/back.result ]'; cat /run/deploy-ssh/*-*/back.log /run/deploy-ssh/*-*/back.result; grep -q 'exit-status 0' /run/deploy-ssh/*-*/back.result"); err != nil {
		t.Fatalf("the host did not roll back: %v\n%s", err, out)
	}
	if after := running(t, ctx, web1); after != before {
		t.Errorf("the host %s, before: %s", after, before)
	}
	status, err := w.Deployer.Run(ctx, "cd "+w.Flake+" && "+w.Program+" status .#slower")
	if err != nil || !strings.Contains(status.Stdout, "the host rolled back to ") {
		t.Errorf("status does not say that the host rolled back: %v\n%s%s", err, status.Stdout, status.Stderr)
	}
}

// A deploy that nobody could confirm does not undo a later one.
func confirmedByALaterDeploy(t *testing.T, w scenario.World, r *rig.Rig) {
	web1 := r.Host("web1")
	ctx := t.Context()
	for first, later := range map[string]string{"slower": "slower", "slow": "good"} {
		// An earlier run's log would pass for this one's.
		if _, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh/*-*"); err != nil {
			t.Fatal(err)
		}
		pid, err := start(ctx, r, first)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := web1.Sh(ctx, "await 'grep \"takes its time: 5\" /run/deploy-ssh/*-*/test.log'"); err != nil {
			t.Fatal(err)
		}
		if _, err := r.Deployer.Sh(ctx, "kill -KILL "+pid); err != nil {
			t.Fatal(err)
		}
		// No flag has asked for this way back.
		if _, err := web1.Sh(ctx, `systemctl is-active 'deploy-ssh-*-back.service' && grep -x "confirm='120'" /run/deploy-ssh/*-*/back.sh`); err != nil {
			t.Fatalf("the host does not wait two minutes for a login: %v", err)
		}
		got, err := w.Result(ctx, later, "", "web1", "--settle-time 0s")
		if err != nil || got.Verdict != verdict.Switched {
			t.Fatalf("%s is %s (%s), %v", later, got.Verdict, got.Reason.Whole(), err)
		}
		// The time of the first deploy's confirmation passes.
		if out, err := web1.Sh(ctx, "await '! systemctl list-units --plain --no-legend \"deploy-ssh-*-back.service\" | grep -q .'"); err != nil {
			t.Fatalf("the unit that rolls back is still there: %s%v", out, err)
		}
		if after := running(t, ctx, web1); after != fmt.Sprintf("runs %s, boots %[1]s, lists []", got.Toplevel) {
			t.Errorf("after the time of the earlier deploy the host %s, want %s", after, got.Toplevel)
		}
	}
}

// Each node follows its own `deploy`, and the run follows the map's `rollout`.
func settingsInTheMap(t *testing.T, w scenario.World) {
	for _, tt := range []struct {
		call  string
		code  int
		has   []string
		lacks string
	}{
		{"deploy-ssh explain .#layered", 0, []string{`confirmTimeout +7m0s +.#layered defaults.deploy`, `confirmTimeout +0s +.#layered nodes.own.deploy`,
			`buildOnTarget +false +.#layered nodes.own.deploy`, `settleTime +3s +built-in`, `maxFailures +0 +.#layered rollout`, `rollout.batch +- +built-in`}, "goBack"},
		{"deploy-ssh plan .#layered --on web1 --json", 0, []string{`"built":false`}, `"verdict"`},
		{"deploy-ssh .#layered --on web1 --settle-time 0 --json", 0, []string{"built on the host", "rolls back in 7m0s"}, "rolls back in 2m0s"},
		{"deploy-ssh plan .#layered --on own --replace web1 --out /root/plan && deploy-ssh apply --plan /root/plan --settle-time 0 --json", 0, []string{`"switched"`}, "rolls back"},
		{"DEPLOY_SSH_USER=nobody deploy-ssh rollback .#layered --json", 1, []string{`"login-refused"`}, `"not-started"`},
	} {
		out, err := w.Deployer.Run(t.Context(), "cd "+w.Flake+" && "+tt.call)
		if err != nil || out.Code != tt.code || strings.Contains(out.Stdout, tt.lacks) {
			t.Errorf("%s: exit code %d, %v; want %d and no %q\n%s%s", tt.call, out.Code, err, tt.code, tt.lacks, out.Stdout, out.Stderr)
		}
		for _, pattern := range tt.has {
			if !regexp.MustCompile(pattern).MatchString(out.Stdout) {
				t.Errorf("%s: no %q in\n%s", tt.call, pattern, out.Stdout)
			}
		}
	}
}
