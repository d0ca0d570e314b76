package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// A timer's job requires the application. The database is part of a target that requires its setup, as PostgreSQL is on NixOS.
const startsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      node = version: units: [ {
        name = "web";
        deploy.settleTime = "0s";
        toplevel = mkToplevel { name = "web"; faults.activateSeconds = if version == "2" then 2 else 0; inherit units; };
      } ];
      services = version: node version {
        "app.service" = wanted "[Service]\nExecStart=/bin/sleep ${version}000\n";
        "job.service".text = "[Unit]\nRequires=app.service\nAfter=app.service\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nExecStart=/bin/true\n";
        "job.timer" = wanted "[Timer]\nOnCalendar=*:*:*\nAccuracySec=100ms\n";
        "db.target" = wanted "[Unit]\nRequires=db.service setup.service\n";
        "db.service".text = "[Unit]\nPartOf=db.target\n[Service]\nExecStart=/bin/sleep infinity\n";
        "setup.service".text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/echo ${version}\n";
        "cache.service" = wanted "[Unit]\nConditionPathExists=/run\n[Service]\nExecStart=/bin/sleep infinity\n";
        "skipped.service" = wanted "[Unit]\nConditionPathExists=/missing\n[Service]\nExecStart=/bin/sleep infinity\n";
        "refused.service" = wanted "[Service]\nExecCondition=/bin/false\nExecStart=/bin/sleep infinity\n";
      };
      quiet = status: "[Unit]\nStartLimitIntervalSec=0\n[Service]\nLogLevelMax=notice\nExecStart=/bin/sh -c 'sleep 2; exit ${status}'\n";
      worker = status: node "3" { "worker.service" = wanted (quiet status + "Restart=always\n"); };
    in {
      first = mkToplevel { name = "first"; };
      one = services "1";
      two = services "2";
      worker = worker "0";
      crashes = worker "1";
      job = node "3" {
        "quiet.service".text = quiet "1" + "Type=oneshot\n";
        "quiet.timer" = wanted "[Timer]\nOnActiveSec=3\nOnUnitActiveSec=1\nAccuracySec=100ms\n";
      };
    };
}
`

func TestPlansAndResultsNameWhatStarts(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, startsFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")

	run(0, "deploy-ssh apply .#one")
	web(0, "systemctl stop cache")
	run(0, "deploy-ssh plan .#two", `(?m)^ +start +cache.service$`)
	run(0, "deploy-ssh apply .#two", "app.service was started from its old unit", "restarted: +app.service, db.service, setup.service")
	web(0, "grep -a 2000 /proc/$(systemctl show -P MainPID app)/cmdline && systemctl is-active cache")
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("units whose starts the journal lacks")
	run(0, "deploy-ssh apply .#worker --settle-time 5s")
	run(4, "deploy-ssh apply .#crashes --settle-time 5s", "worker.service")
	run(4, "deploy-ssh apply .#job --watch 20s", "quiet.service")
}
