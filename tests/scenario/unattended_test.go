package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// unattendedFlake has systems for a deployer whose service runner.service runs /root/job.
const unattendedFlake = `{
  outputs = { self }:
    let
      system = name: settings: more: (import ./toplevels { }).mkToplevel ({
        inherit name;
        units."runner.service".text = "[Service]\nEnvironment=V=${name}\nExecStart=/bin/sh /root/job\n${settings}\n";
      } // more);
      node = toplevel: { deployer = { host = "localhost"; inherit toplevel; deploy = { reboot = "needed"; settleTime = "0"; }; }; };
    in {
      first = system "first" "" { };
      restarts = node (system "restarts" "" { });
      keeps = node (system "keeps" "X-RestartIfChanged=false\nKillMode=process" { kernel = "6.13.2"; });
    };
}
`

// A service without a terminal, an agent or HOME deploys its own machine over SSH.
func TestDeployerInItsOwnFleet(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	d := rigworld.StartDeployer(t, rig.Config{}, unattendedFlake).Deployer
	for path, f := range toplevels.HostFiles() {
		if err := d.WriteFile(t.Context(), path, []byte(f.Content), f.Mode); err != nil {
			t.Fatal(err)
		}
	}
	sh := rigworld.Script(t, d, rigworld.Flake)
	sh(0, toplevels.InstallFirst+` "$(nix build --no-link --print-out-paths .#first)"; cat ~/.ssh/id_ed25519.pub >>~/.ssh/authorized_keys`)
	job := func(code int, args string, patterns ...string) {
		t.Helper()
		sh(code, `rm -f /root/code; echo "cd $PWD; deploy-ssh `+args+` >/root/log 2>&1; echo \$? >/root/code" >/root/job
			systemctl restart runner; timeout 300 sh -c 'until [ -s /root/code ]; do sleep 0.1; done'; cat /root/log; exit "$(cat /root/code)"`, patterns...)
	}
	boot := sh(0, "cat /proc/sys/kernel/random/boot_id")

	job(1, "plan .#restarts", `would\s+stop\s+runner.service`)
	job(1, "apply .#restarts --report /root/reports", "refused", `restartIfChanged`)
	job(0, "report --brief --report /root/reports", `^deployer refused: .*runner.service.*\napply.*\n$`)
	sh(0, "readlink /run/current-system", "-first")
	job(0, "plan .#restarts --local", `would\s+stop\s+runner.service`)

	job(0, "apply .#keeps --report /root/reports", "switched", "reboot advised")
	job(0, "report --brief --report /root/reports", `^switched: deployer\n.*\nundo: deploy-ssh rollback \S+keeps\S* --run=`)
	job(1, "apply .#keeps --reboot=needed --trial-boot", "never reboots the machine")
	sh(0, "cat /proc/sys/kernel/random/boot_id", boot)
	job(0, "plan .#restarts") // with KillMode=process, the run outlives its service

	job(8, "status .#keeps --detailed-exitcode")
	sh(0, `printf "[Service]\nType=oneshot\nExecStart=false\n" >/run/systemd/system/billing.service; systemctl daemon-reload; ! systemctl start billing`)
	job(7, "status .#keeps --detailed-exitcode")
	job(0, "status .#keeps --prometheus", `unit_failed{node="deployer",unit="billing.service"} 1`, `reboot_required{node="deployer"} 1`, `outdated{node="deployer"} 0`)
}
