package scenario_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const storyFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = version: faults: [ {
        name = "web";
        deploy.settleTime = "0s";
        before = [ { name = "backup"; onUpgrade = true; run = "true"; } ];
        after = [ { name = "healthy"; within = "1s"; check.run = "echo private$((6*7)); grep -qx 1.0 /run/current-system/nixos-version"; } ];
        toplevel = mkToplevel {
          name = "web";
          label = version;
          inherit faults;
          units."shop.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "[Service]\nStateDirectory=shop\nExecStart=/bin/sh ${builtins.toFile "shop-${version}" "touch /var/lib/shop/data; exec sleep infinity"}\n";
          };
        };
      } ];
    in {
      first = mkToplevel { name = "first"; };
      good = node "1.0" { };
      unhealthy = node "2.0" { };
      noLoader = node "1.0" { loader = "fails"; };
    };
}
`

func TestAColleagueRepairsAHostFromItsStatus(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, storyFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	const colleague = "XDG_STATE_HOME=/root/colleague "
	lacks := func(out, pattern string) {
		t.Helper()
		if regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("unexpected %q in:\n%s", pattern, out)
		}
	}

	t.Log("after a failed check, status offers the result's rollback, and no second one")
	run(0, "deploy-ssh apply .#good")
	const rollback = "deploy-ssh rollback .*web --to 2 --accept-danger downgrade:shop-2.0"
	run(1, "deploy-ssh apply .#unhealthy", rollback, "private42")
	lacks(run(0, "deploy-ssh report --brief; deploy-ssh report --markdown", "web: a rollback would downgrade shop"), "private42")
	web(0, "test /run/current-system -ef /nix/var/nix/profiles/system") // so that a reboot keeps the upgrade
	status := run(7, colleague+"deploy-ssh status .#unhealthy", "web +broken", rollback, "a rollback would downgrade shop 2.0 → 1.0")
	lacks(status, "unfinished|deploy-ssh (apply [^-]*\n|status)")
	run(0, colleague+regexp.MustCompile(rollback).FindString(status))
	lacks(run(0, colleague+"deploy-ssh status .#good", "web +up to date"), "deploy-ssh rollback|downgrade")

	t.Log("status says why a unit fails, and its command starts the unit despite systemd's start limit")
	web(0, `cat >/run/systemd/system/db.service <<'END'
[Unit]
StartLimitIntervalSec=605
StartLimitBurst=1
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c "test -e /root/room || { echo [55] FATAL: no room; sleep 0.2; exit 1; }"
END
for unit in site paused; do printf '[Unit]\nRequires=db.service\nAfter=db.service\n[Service]\nExecStart=/bin/sleep infinity\n' >/run/systemd/system/$unit.service; done
systemctl daemon-reload; systemctl add-wants --runtime multi-user.target site paused; ! systemctl start site && touch /root/room`)
	status = run(7, colleague+"deploy-ssh status .#good", "web +broken .*db.service failed: FATAL: no room")
	lacks(run(0, colleague+"deploy-ssh status .#good --prometheus", "db.service"), "no room")
	run(0, colleague+regexp.MustCompile("deploy-ssh exec .*").FindString(status))
	web(0, "systemctl is-active db && systemctl is-active site && ! systemctl is-active paused && rm /run/systemd/system/multi-user.target.wants/* && systemctl daemon-reload")

	t.Log("a return that deploy-ssh has not made is named until the next good deploy")
	run(1, "deploy-ssh apply .#unhealthy")
	web(0, "cd /nix/var/nix/profiles && nix-env -p ./system --rollback && system/bin/switch-to-configuration switch")
	run(7, colleague+"deploy-ssh status .#good", "has downgraded shop 2.0 → 1.0")
	run(0, "deploy-ssh apply .#good")
	lacks(run(0, colleague+"deploy-ssh status .#good"), "downgrade")

	t.Log("a failed boot loader makes the host broken, whatever the flake has by now")
	run(1, "deploy-ssh apply .#noLoader", "unfinalized")
	status = run(7, colleague+"deploy-ssh status .#good", `web +broken .*boot loader(?s:.*)install bootloader`, "deploy-ssh plan", "boot.log")
	lacks(status, "deploy-ssh apply")
	run(0, colleague+regexp.MustCompile("deploy-ssh exec .*").FindString(status), "bootloader")
}

const statesFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = label: command: checks: [ {
        name = "web";
        deploy.settleTime = "0s";
        after = map (name: { inherit name; check.run = "echo private$((6*7)); test -e /root/${name}"; }) checks;
        secrets.token.file = "/root/token";
        toplevel = mkToplevel {
          name = "web";
          inherit label;
          units."shop.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nRestart=always\nRestartSec=1\nExecStart=/bin/sh -c '${command}'\n"; };
        };
      } ];
    in {
      first = mkToplevel { name = "first"; };
      old = node "1" "exec sleep infinity" [ ];
      checked = node "1" "exec sleep infinity" [ "site" ];
      ahead = node "2" "exec sleep infinity" [ "site" "api" ];
      crashes = node "3" "sleep 5; echo bad option; test -e /root/fixed && exec sleep infinity; exit 1" [ ];
    };
}
`

func TestTheTrueStatesOfAHost(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, statesFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	web(0, "touch /root/site")
	run(0, "umask 077; echo first-made-up-value >/root/token; deploy-ssh apply .#old; deploy-ssh apply .#checked")

	t.Log("only a check that the host was deployed with makes it broken")
	run(5, "deploy-ssh status .#ahead --detailed-exitcode", "web +outdated", "deploy-ssh plan")
	web(0, "rm /root/site")
	run(7, "deploy-ssh status .#ahead --detailed-exitcode", "check fails: site", "private42")

	t.Log("without a secret, the checks run but aren't quoted")
	if out := run(1, "mv /root/token /root/away; deploy-ssh status .#checked -v", "check fails: site"); strings.Contains(out, "private42") {
		t.Errorf("the check is quoted:\n%s", out)
	}
	web(0, "touch /root/site")
	run(0, "deploy-ssh status .#checked --prometheus && mv /root/away /root/token", `state="unchecked"`)

	t.Log("a crash loop since the deploy gets the rollback, until the service recovers")
	run(0, "deploy-ssh apply .#crashes")
	web(0, "until [ $(systemctl -P NRestarts show shop) -ge 3 ]; do sleep 1; done")
	run(7, "deploy-ssh status .#crashes --detailed-exitcode", "web +broken", "bad option", "deploy-ssh rollback .* --to 2")
	web(0, "touch /root/fixed")
	run(0, "until deploy-ssh status .#crashes --detailed-exitcode; do sleep 5; done", "recovered from a crash: shop.service")
}
