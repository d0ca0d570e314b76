package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Each system changes the files of all its services, as an update of nixpkgs does. The services of unchanged keep theirs.
const noiseFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      idle = text: { wantedBy = [ ]; inherit text; };
      run = settings: script: name: "[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironment=V=${name}\n${settings}\nExecStart=/bin/sh -c '${script}'\n";
      service = settings: script: name: wanted (run settings script name);
      hook = service "Type=oneshot\nRemainAfterExit=yes";
      backup = type: name: idle (run "Type=${type}\nX-RestartIfChanged=false" "until [ -e /run/asleep ]; do sleep 0.2; done; exit 1" name);
      usual = {
        "echo.socket" = _: wanted "[Socket]\nListenStream=127.0.0.1:7007\nAccept=yes";
        "echo@.service" = name: idle (run "" "exit 1" name);
        "restic.service" = backup "oneshot";
        "borg.service" = backup "simple";
        "borg.timer" = _: wanted "[Timer]\nOnActiveSec=1d";
        "never.service" = name: wanted "[Unit]\nRequires=absent.service\n${run "" "sleep infinity" name}";
        "worker.service" = service "Restart=always\nRestartSec=1\nSuccessExitStatus=3" "sleep 1; exit 3";
        "daemon.service" = service "Restart=always\nRestartSec=1" "sleep infinity";
        "unchanged.service" = _: service "" "until [ -e /run/broken ]; do sleep 0.2; done; exit 1" "";
      };
      node = name: units: [ { name = "w1"; secrets.token.file = "/root/token"; toplevel = mkToplevel { inherit name; units = builtins.mapAttrs (_: unit: unit name) (usual // units); }; } ];
    in { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node {
      base = { };
      noisy."hook.service" = hook "touch /run/asleep; systemd-run -u 3f9a-77c1 false; nc -w 1 127.0.0.1 7007; sleep 1";
      slow = {
        "setup.service" = name: wanted "[Unit]\nOnFailure=again.service\n${run "Type=oneshot" "! mkdir /run/setup" name}";
        "again.service" = name: idle (run "Type=oneshot" "sleep 10; systemctl start setup" name);
        "lan-wait-online.service" = name: wanted "[Unit]\nBefore=network-online.target\n${run "Type=oneshot" "false" name}";
        "bridge.service" = service "Restart=on-failure\nRestartSec=30" "mkdir /run/tried && exit 1; sleep infinity";
        "retries.service" = service "Restart=on-failure\nRestartSec=2" "echo >>/run/tries; [ $(wc -l </run/tries) -gt 10 ] && sleep infinity";
      };
      broken = {
        "hook.service" = hook "touch /run/broken; systemctl start restic srv-data.mount; true";
        "daemon.service" = service "Restart=always\nRestartSec=1" "true";
        "loop.service" = service "Restart=always\nRestartSec=1" "false";
        "down.service" = usual."never.service";
      };
    };
}
`

func TestNoiseOfHealthyHosts(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, noiseFlake)
	run, w1 := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("w1"), "/")
	run(0, "echo first-token >/root/token; deploy-ssh apply .#base --accept-degraded --json", `accepted: did not start: never.service"`)

	t.Log("noise gets notes, in the activation and in the watch")
	w1(0, "systemctl --no-block start restic borg")
	run(0, "deploy-ssh apply .#noisy --auto-rollback --watch 3s --json",
		`single connection: 3f9a-77c1.service, echo@\*.service`, "began before this deploy: borg.service, restic.service",
		"still down, as before this deploy: never.service", "starts it again: worker.service")
	w1(0, "systemctl reset-failed")
	run(0, "deploy-ssh status .#noisy", "up to date")

	t.Log("services wait for their database")
	run(0, "deploy-ssh apply .#slow --json", `bridge.service has exited; waiting \d+s`, "stable since then: bridge.service, retries.service",
		"a later start succeeded: setup.service", "kept its addresses and routes: lan-wait-online.service")

	t.Log("real failures still count")
	// The test hosts run no generators. Like a generated unit, this one is not among the system's files.
	w1(0, `printf '[Mount]\nWhat=none\nWhere=/srv/data\nType=unknown\n' >/run/systemd/system/srv-data.mount`)
	run(4, "deploy-ssh apply .#broken --json", "daemon.service failed: it no longer stays up", "loop.service failed: Main process exited",
		"failed units: daemon.service, loop.service, restic.service, srv-data.mount, unchanged.service; did not start: down.service")
	w1(0, "systemctl stop loop daemon")
	run(0, "echo second-token >/root/token; deploy-ssh secrets .#broken --settle-time 0")
	run(0, "deploy-ssh report --json", `"verdict":"degraded"`, "newer run of secrets")
}
