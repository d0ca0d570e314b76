package scenario_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The steps run what the test has put into /root/first and /root/second on the host.
const reviewFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      step = name: { inherit name; always = true; run = "sh /root/${name}"; };
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nStartLimitIntervalSec=0\n[Service]\n${text}"; };
      units."app.service" = service "Type=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/test ! -e /run/broken";
      units."late.service" = service "ExecStart=/bin/sh -c 'test -e /run/late || exec sleep infinity; sleep 3; exit 1'";
      node = name: steps: [ ({
        name = "w1"; host = "w1";
        toplevel = mkToplevel { inherit name units; specialisation.other = mkToplevel { name = "other"; inherit units; }; };
      } // steps) ];
      after = [ (step "first") (step "second") ];
    in {
      first = mkToplevel { name = "first"; };
      nodes = node "second" { inherit after; };
      none = node "second" { };
      before = node "second" { before = after; };
      waits = node "second" { after = [ (step "first") { name = "wait"; on = "deployer"; always = true; run = "touch /root/waits; while [ -e /root/waits ]; do sleep 0.1; done"; } ]; };
      flaky = node "flaky" { inherit after; toplevel = mkToplevel { name = "flaky"; units = units // { "flaky.service" = service "Restart=always\nExecStart=/bin/sleep infinity"; }; }; };
      third = node "third" { inherit after; };
    };
}
`

func TestUnitsThatFailDuringSteps(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, reviewFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	const (
		breaks  = "touch /run/broken; systemctl restart app || :"
		repairs = "rm -f /run/broken /run/late; systemctl restart app late"
		named   = "failed during the steps: app.service"
	)
	deploy := func(t *testing.T, args, first, second string, code int, words ...string) {
		t.Helper()
		w.sh(t, w1, "echo '"+first+"' >/root/first; echo '"+second+"' >/root/second")
		has(t, w.call(t, "apply --settle-time 0s --json "+args, code, "").Stdout, words...)
	}
	// waiting begins a deploy that stays in its second step.
	waiting := func(t *testing.T, first string) {
		t.Helper()
		w.sh(t, w1, "echo '"+first+"' >/root/first")
		w.sh(t, r.Deployer, "(deploy-ssh /root/fleet#waits --settle-time 0s --json & echo $! >/root/pid; wait $! || echo code $?) </dev/null >/root/out 2>&1 & await 'test -e /root/waits'")
	}
	define := func(t *testing.T, name, text string) {
		t.Helper()
		w.sh(t, w1, fmt.Sprintf("printf %q >/run/systemd/system/%s.service; systemctl daemon-reload", "[Service]\nRestart=always\n"+text+"\n", name))
	}
	play := func(name string, f func(*testing.T)) {
		t.Run(name, f)
		w.sh(t, w1, repairs)
	}
	deploy(t, ".#nodes", ":", ":", 0, `"verdict":"switched"`)

	play("until it is repaired", func(t *testing.T) {
		deploy(t, ".#nodes", breaks, ":", 4, named)
		deploy(t, ".#none", ":", ":", 4, named)
		deploy(t, ".#nodes", breaks, repairs, 0, "no longer failing after the steps: app.service")
	})
	play("accepted, and old since then", func(t *testing.T) {
		tooltest.Weekly(t)
		deploy(t, ".#nodes --accept-degraded", ":", breaks, 0, "accepted: "+named)
		deploy(t, ".#nodes", ":", "false", 1, `"verdict":"after-failed"`)
		deploy(t, ".#nodes", ":", ":", 0, "failed before this deploy: app.service")
		w.sh(t, w1, "test ! -e /nix/var/deploy-ssh")
	})
	play("a moment after its restart", func(t *testing.T) {
		deploy(t, ".#before --settle-time 6s", ":", "touch /run/late; systemctl restart late", 4, "failed during the steps: late.service")
	})
	play("a crash loop that never stops the unit", func(t *testing.T) {
		// It runs for long, and then lives a few seconds after each restart. systemd keeps the link of its first start.
		define(t, "direct", "RestartMode=direct\nExecStart=sh -c 'mkdir /run/direct && exec sleep infinity; sleep 8; exit 1'")
		w.sh(t, w1, `systemctl start direct
			await 'test -e /run/direct'; touch -h -d '1 hour ago' /run/systemd/units/invocation:direct.service`)
		defer w.sh(t, w1, "systemctl stop direct; systemctl reset-failed")
		deploy(t, ".#nodes", "systemctl kill -s KILL direct; sleep 1", ":", 4, "failed during the steps: direct.service")
	})
	play("an old crash loop, while its service runs", func(t *testing.T) {
		tooltest.Weekly(t)
		deploy(t, ".#nodes", ":", ":", 0)
		define(t, "old", "RestartSec=0\nExecStart=sh -c 'mkdir /run/old || sleep 8; exit 1'")
		w.sh(t, w1, `systemctl start old
			await '[ $(systemctl -P NRestarts show old) -gt 0 ]'`)
		defer w.sh(t, w1, "systemctl stop old; systemctl reset-failed")
		for _, verb := range []string{"status", "plan", "apply"} {
			has(t, w.sh(t, r.Deployer, "deploy-ssh "+verb+" /root/fleet#none 2>&1 || :"), "old.service")
		}
		deploy(t, ".#nodes", ":", ":", 0)
	})
	play("deployer killed", func(t *testing.T) {
		waiting(t, breaks)
		w.sh(t, r.Deployer, "kill -KILL $(cat /root/pid); await 'grep -q ^code /root/out'; rm /root/waits")
		deploy(t, ".#nodes", ":", ":", 4, named)
	})
	play("no boot entry at the retry", func(t *testing.T) {
		deploy(t, ".#third --goal test", breaks, ":", 4, named)
		deploy(t, ".#third", ":", ":", 4, named)
		has(t, w.sh(t, w1, "readlink -f /nix/var/nix/profiles/system"), "-second")
	})
	play("after a reboot", func(t *testing.T) {
		tooltest.Weekly(t)
		deploy(t, ".#third --reboot", breaks, ":", 4, named, `"rebooted":true`)
		deploy(t, ".#third", repairs, ":", 0)
	})
	play("one crash in a rollback", func(t *testing.T) {
		tooltest.Weekly(t)
		deploy(t, ".#flaky", ":", ":", 0)
		deploy(t, ".#third", ":", ":", 0)
		w.sh(t, w1, "echo 'systemctl kill -s KILL flaky; sleep 1' >/root/first")
		// The steps follow the boot entry, so a service that recovers is judged as after the steps of any deploy.
		has(t, w.call(t, "rollback --settle-time 1s --json", 0, "").Stdout, "restarted by systemd, and stable since then: flaky.service")
	})
	play("in a rollback", func(t *testing.T) {
		tooltest.Weekly(t)
		w.sh(t, w1, "echo '"+breaks+"' >/root/first; : >/root/second")
		has(t, w.call(t, "rollback --to 2 --settle-time 0s --json", 4, "").Stdout, named+"; the host boots this system")
	})
	play("in a specialisation", func(t *testing.T) {
		tooltest.Weekly(t)
		deploy(t, ".#third --specialisation other", ":", ":", 0, `"verdict":"switched"`)
	})
}
