package scenario_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// The units that run are compared with those that ran and those that are wanted, whatever the
// switch reports and whatever the host's environment does to its tools.
func TestFaultsOfUnits(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorldOf(t, "related.first", func(*rig.Target) {})
	web1 := r.Host("web1")
	sh := func(script string) func(context.Context) error { return on(web1, script) }
	says := func(words ...string) func(context.Context, scenario.Result) error {
		return func(_ context.Context, got scenario.Result) error {
			for _, word := range words {
				if !strings.Contains(got.Reason.Whole(), word) {
					return fmt.Errorf("the reason lacks %q: %s", word, got.Reason.Whole())
				}
			}
			return nil
		}
	}
	hears := func(ctx context.Context, port string) error {
		return on(web1, "test -n \"$(ss -Hltn sport = :"+port+")\"")(ctx)
	}
	damage := says("was running, but went down: app.service", "could not be reloaded: keeps.service")
	const (
		breaks = "touch /run/break; systemctl kill -s KILL flaky; await 'systemctl is-failed flaky'"
		// systemd 257 refuses a daemon-reload when less than 16 MiB of /run are free, but 262 doesn't.
		fills = "mount -o remount,size=$(($(df --output=used -B1 /run | tail -n 1) + 12000000)) /run"
		frees = "mount -o remount,size=20% /run"
		odd   = "POSIXLY_CORRECT=1 SYSTEMD_COLORS=1 SYSTEMD_URLIFY=1"
	)
	refusesReload := sh(fills+"; trap '"+frees+"' EXIT; systemctl daemon-reload")(t.Context()) != nil
	play(t, w, web1, []row{
		// flaky gives exit code 4 from now on, whatever else happens.
		{fault: "an old failure; a unit that needs it changes, and one that does not reload", attribute: "related.second", before: sh(breaks), want: verdict.Degraded, code: 4, check: damage},
		{fault: "the switch is refused", attribute: "related.second", before: sh("systemctl stop dbus.socket dbus.service"), after: sh("systemctl start dbus.socket dbus.service; systemctl restart systemd-logind"),
			want: verdict.Partial, code: 1, reason: "exit code 255", check: func(ctx context.Context, _ scenario.Result) error {
				// Nothing was activated, so nothing is left to start.
				return on(web1, "! test -s /run/nixos/start-list")(ctx)
			}},
		{fault: "the same again", attribute: "related.second", want: verdict.Degraded, code: 4, check: damage},
		{fault: "all is well", attribute: "related.second", before: sh("rm /run/break"), want: verdict.Switched, check: func(ctx context.Context, got scenario.Result) error {
			if err := on(web1, "test -e /run/reloaded-2")(ctx); err != nil {
				return err
			}
			return runs(web1, "app.service", "sleep 10002")(ctx, got)
		}},
		{fault: "an old failure alone", attribute: "related.lone", before: sh(breaks), want: verdict.Switched, note: "still failing, as before this deploy: flaky.service"},
	})
	if refusesReload {
		play(t, w, web1, []row{
			{fault: "new units refused, an old failure", attribute: "related.fresh", before: sh(fills), after: sh(frees), want: verdict.Partial, code: 1, reason: "/run is full\nsystemd has not loaded"},
			{fault: "new units refused", attribute: "related.fresh", before: sh("rm /run/break; systemctl restart flaky; " + fills), after: sh(frees), want: verdict.Partial, code: 1, reason: "exit code 3"},
		})
	}
	play(t, w, web1, []row{
		{fault: "new units loaded", attribute: "related.fresh", want: verdict.Switched, check: func(ctx context.Context, got scenario.Result) error {
			if err := hears(ctx, "7001"); err != nil {
				return err
			}
			return runs(web1, "lone.service", "sleep 20003", "fresh.service", "sleep infinity")(ctx, got)
		}},

		// A unit can be active and yet not do its work.
		{fault: "a daemon ends by itself, and a socket gets another port", attribute: "ends", flags: "--settle-time 2s", want: verdict.Degraded, code: 4, reason: "exited after its restart: daemon.service", check: func(ctx context.Context, got scenario.Result) error {
			if strings.Contains(got.Reason.Whole(), "talks") {
				return fmt.Errorf("a good socket is a reason: %s", got.Reason.Whole())
			}
			return hears(ctx, "7002")
		}},
		{fault: "a unit fails, ignored, odd environment", attribute: "ignored", before: sh("printf '%s\\n' " + odd + " >/etc/environment; systemctl set-environment " + odd),
			want: verdict.Switched, note: "fault.service"},
		{fault: "units die late, odd environment", attribute: "late", flags: "--settle-time 5s", after: sh(">/etc/environment; systemctl unset-environment POSIXLY_CORRECT SYSTEMD_COLORS SYSTEMD_URLIFY"),
			want: verdict.Degraded, code: 4, reason: "failed units: exec.service, flaps.service, idle.service, loops.service, simple.service, timed.service"},
		{fault: "a unit still dies again and again", weekly: true, attribute: "late", flags: "--settle-time 3s", want: verdict.Degraded, code: 4, reason: "loops.service"},
		{fault: "units die while the boot entry is made", attribute: "lateLoader", at: "^Not checking\\|^updating", during: on(web1, "systemctl kill -s KILL watched returns; await 'systemctl is-failed watched && systemctl is-active returns'"),
			want: verdict.Degraded, code: 4, reason: "failed after the activation: returns.service, watched.service; the boot entry was made before that"},
		{fault: "it is no old failure", attribute: "lateLoader", want: verdict.Switched, check: runs(web1, "watched.service", "sleep infinity")},
	})
}

// runs checks what units run: pairs of a unit and its main process.
func runs(h *rig.Host, pairs ...string) func(context.Context, scenario.Result) error {
	return func(ctx context.Context, _ scenario.Result) error {
		for i := 0; i < len(pairs); i += 2 {
			out, err := h.Sh(ctx, "tr '\\0' ' ' </proc/$(systemctl show -P MainPID "+pairs[i]+")/cmdline")
			if err != nil || !strings.Contains(out, pairs[i+1]) {
				return fmt.Errorf("%s runs %q, want %q (%w)", pairs[i], out, pairs[i+1], err)
			}
		}
		return nil
	}
}
