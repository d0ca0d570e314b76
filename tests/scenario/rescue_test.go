package scenario_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate/trial"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const rescueFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      oneshot = text: wanted "[Service]\nType=oneshot\nRemainAfterExit=yes\n${text}\n";
      rule = verb: "for f in -4 -6; do ip $f rule ${verb} pref 77 ipproto tcp sport 2201 blackhole; done";
      # Like NixOS's, this firewall survives emergency mode, and drops all input while it reloads.
      firewall = reload: { "firewall.service" = wanted ''
        [Unit]
        DefaultDependencies=no
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        X-ReloadIfChanged=true
        ExecStart=/bin/true
        ExecReload=-/bin/sh -c '${reload}; ${rule "del"}'
      ''; };
      system = name: more: mkToplevel (more // {
        inherit name;
        preSwitchChecks.online = "/usr/bin/systemctl -q is-active ssh.service";
        units = firewall "echo old >/run/rules" // {
          "emergency.service".text = "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/sleep infinity\n";
          "by-hand.service".text = "[Service]\nExecStart=/bin/sleep infinity\n";
          "shop.service" = wanted "[Unit]\nConditionPathExists=/run/deploy-ssh-secrets/password\n[Service]\nExecStart=/bin/sleep infinity\n";
        } // more.units or { };
      });
      node = name: more: [ {
        name = "web1";
        toplevel = system name more;
        ssh.options = [ "Port=2201" ];
        secrets.password = { file = "/root/password"; restartUnits = [ "shop.service" ]; };
      } ];
      stopSSH = "ExecStart=/usr/bin/systemctl stop ssh.service";
      migration = work: { units."migrate.service" = oneshot "${stopSSH}\nExecStart=/bin/sh -c '${work}'\nExecStart=/usr/bin/systemctl start ssh.service"; };
    in
    { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node {
      good = { };
      mount = { faults.mount = "fails"; units = firewall "echo new >/run/rules"; };
      lasting.faults.mount = "fails-until-reboot";
      firewall.units = firewall "${rule "add"}; sleep infinity";
      slowFirewall.units = firewall "sleep 35";
      cutsOff.faults.unit = "cuts-off";
      hangs.faults.unit = "hangs";
      noKey = {
        faults.unit = "hangs";
        units."keys.service" = oneshot "ExecStart=/bin/mv /root/.ssh /root/away\nExecStop=/bin/mv /root/away /root/.ssh";
      };
      slowStop.units."cut.service" = oneshot "ExecStart=/usr/bin/systemctl --no-block --job-mode=replace-irreversibly start emergency.target";
      noSSH.units."cut.service" = oneshot stopSSH;
      noBus.units."cut.service" = oneshot "${stopSSH}\nExecStart=/usr/bin/systemctl stop dbus.socket dbus.service";
      goodOnce.units."once.service" = oneshot "ExecStart=/bin/sh -c 'if rm /run/hang; then sleep infinity; fi'";
      slow.units."slow.service" = oneshot "ExecStart=/bin/sleep 15";
      writes = migration "for i in $(seq 30); do head -c 1M /dev/zero >>/var/lib/table; sleep 0.5; done";
      drains = migration "systemctl stop draining.service";
      waits = migration "nc -dU /run/database";
    };
}
`

// rescueWorld is a host that runs and boots the system good, with a service that needs a secret.
type rescueWorld struct {
	rig      *rig.Rig
	run, web func(code int, script string, patterns ...string) string
}

func newRescueWorld(t *testing.T) rescueWorld {
	t.Helper()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 2201)}}, rescueFlake)
	w := rescueWorld{r, rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")}
	w.run(0, "umask 077; echo correct-horse >/root/password; deploy-ssh apply .#good --settle-time 0")
	return w
}

func impatientApply(attribute string) string {
	return "deploy-ssh apply .#" + attribute + " --settle-time 0 --confirm-timeout 5s --keepalive-timeout 8s --connect-timeout 5s --json"
}

func (w rescueWorld) await(t *testing.T, h *rig.Host, condition string) {
	t.Helper()
	if out, err := h.Sh(t.Context(), fmt.Sprintf("await %q", condition)); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func (w rescueWorld) isBack() {
	w.web(0, "readlink /run/current-system; for u in ssh shop dbus multi-user.target; do systemctl is-active $u; done; ! systemctl is-active emergency.target", "system-good")
}

// interrupt runs a command until a condition holds on the host, and then presses Ctrl-C. It returns with the output in /root/log.
func (w rescueWorld) interrupt(t *testing.T, command, condition string) {
	t.Helper()
	w.run(0, "setsid sh -c 'echo $$ >/root/pid; exec env --default-signal=INT "+command+"' >/root/log 2>&1 </dev/null &")
	w.await(t, w.rig.Host("web1"), condition)
	w.run(0, "kill -INT $(cat /root/pid)")
	w.await(t, w.rig.Deployer, "! kill -0 $(cat /root/pid)")
}

func TestRescue(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)

	t.Log("a required mount fails")
	w.web(0, "systemctl start by-hand.service")
	w.run(1, impatientApply("mount"), `"rolled-back"`, "emergency mode, because data.mount failed", "it left emergency mode", "nofail")
	w.isBack()
	w.web(0, "systemctl -q is-active by-hand.service; cat /run/rules", "^old\n$")
	w.run(0, "deploy-ssh status .#good -v || :", `data\.mount`)

	t.Log("the firewall hangs while it drops all input")
	w.run(1, impatientApply("firewall"), `"rolled-back"`, "stuck: reload of firewall.service")
	w.isBack()

	t.Log("the old system's pre-switch check needs what the new one has broken")
	w.run(1, impatientApply("noSSH"), `"rolled-back"`, "nothing listened on port 2201")
	w.isBack()
	w.run(0, "deploy-ssh apply .#slow --goal dry-activate", `nothing\s+listened`)
}

func TestRescueDependsOnNothing(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	web1 := w.rig.Host("web1")

	t.Log("--switch-timeout ends the switch, but not its job")
	w.run(1, impatientApply("firewall")+" --switch-timeout 15s --confirm-timeout 18s", `"rolled-back"`, "stuck: reload of firewall.service")
	w.isBack()

	t.Log("the bus is gone")
	w.run(1, impatientApply("noBus"), `"rolled-back"`, "activated the old system directly")
	w.isBack()

	t.Log("the deployer is gone, the timer is killed, and the running system has no working tools")
	w.web(0, "rm -rf /run/deploy-ssh/*-*")
	w.interrupt(t, impatientApply("cutsOff")+" --confirm-timeout 10s", "! systemctl is-active ssh.service")
	w.web(0, `new=$(readlink -f /run/current-system); mkdir -p /root/broken/sw/bin; cp $new/init-interface-version /root/broken
		for tool in sh env readlink systemctl timeout; do ln -s /bin/false /root/broken/sw/bin/$tool; done
		echo $new >/root/new; mount --bind /root/broken $new; /usr/bin/systemctl kill -s KILL 'deploy-ssh-*-back.service'`)
	w.await(t, web1, "ls /run/deploy-ssh/*/back.result")
	w.web(0, "umount -l $(cat /root/new); cat /nix/var/deploy-ssh-rescue", "start of fault.service")
	w.isBack()

	t.Log("a unit hangs, and only the deployer can see that its key is gone")
	w.run(1, impatientApply("noKey"), `"rolled-back"`, "it accepted no new login")
	w.isBack()
}

func TestRescueRebootsOnce(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	w.run(1, impatientApply("lasting"), `"verdict":"rebooted"`, "data.mount failed", "rebooted as a last resort", "got those of the current map")
	w.isBack()

	t.Log("not if the user has forbidden it")
	boot := w.web(0, "cat /proc/sys/kernel/random/boot_id")
	w.interrupt(t, impatientApply("lasting")+" --reboot=never", "systemctl is-active emergency.target")
	w.await(t, w.rig.Host("web1"), "ls /run/deploy-ssh/*/back.result")
	w.web(0, "cat /proc/sys/kernel/random/boot_id /nix/var/deploy-ssh-rescue", boot, "did not reboot, because reboot is set to never")
}

func TestRescueLeavesWorkAlone(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	web1 := w.rig.Host("web1")

	t.Log("an idle activation on a reachable host, also one that the host takes for a lock-out")
	w.run(0, impatientApply("slow")+" --confirm-timeout 8s", `"switched"`)
	w.run(0, impatientApply("slowFirewall")+" --confirm-timeout 19s", `"switched"`)

	t.Log("migrations while sshd is down: one writes, and one waits for its database")
	w.run(0, impatientApply("writes")+" --confirm-timeout 8s", `"switched"`)
	w.web(0, `systemd-run sh -c '(while systemctl -q is-active ssh; do sleep 0.5; done; sleep 18) | nc -NlU /run/database'`)
	w.run(0, impatientApply("waits")+" --confirm-timeout 8s", `"switched"`)

	t.Log("a service is slow to stop while sshd is down, but within its own timeout")
	w.web(0, `systemd-run -u draining -p 'ExecStop=sh -c "sleep 25; touch /run/drained"' sleep infinity`)
	w.run(0, impatientApply("drains")+" --confirm-timeout 8s", `"switched"`)
	w.web(0, "test -e /run/drained")

	t.Log("an outage outside the host leads to a rollback, but to no reboot")
	w.run(0, "deploy-ssh apply .#good --settle-time 0")
	boot := w.web(0, "rm -rf /run/deploy-ssh/*-*; cat /proc/sys/kernel/random/boot_id")
	w.interrupt(t, impatientApply("slow"), "systemctl list-jobs | grep slow.service")
	if err := web1.Unplug(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.await(t, web1, "ls /run/deploy-ssh/*/back.result")
	w.web(0, "cat /proc/sys/kernel/random/boot_id; readlink /run/current-system; ! grep -s ^rebooted /nix/var/deploy-ssh-rescue", boot, "system-good")
	if err := web1.Plug(t.Context()); err != nil {
		t.Fatal(err)
	}

	t.Log("--confirm-timeout 0 starts no timer")
	w.interrupt(t, impatientApply("mount")+" --confirm-timeout 0", "systemctl is-active emergency.target")
	w.web(0, "! systemctl is-active 'deploy-ssh-*-back.service'")
}

func TestRollbackPastAHungSwitch(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	web1 := w.rig.Host("web1")
	w.interrupt(t, "deploy-ssh apply .#hangs", "systemctl list-jobs | grep 'fault.service.*running'")

	t.Log("a rollback names the job at once; interrupted, it has activated nothing, so its timer does nothing")
	w.interrupt(t, "deploy-ssh rollback .#good --lock-attempts 5 --confirm-timeout 3s", "ls /run/deploy-ssh/*/test.locked")
	w.run(0, "cat /root/log", `start\s+of\s+fault.service`, `deploy-ssh\s+rollback[^:]*--force-unlock`)
	w.await(t, web1, "ls $(dirname /run/deploy-ssh/*/test.locked)/decided -l")
	w.web(0, "readlink $(dirname /run/deploy-ssh/*/test.locked)/decided", "confirmed")

	t.Log("the command that its result offers stops the switch, but not a job that somebody else has started")
	w.web(0, "systemd-run --no-block -u backup -p Type=oneshot sleep infinity")
	w.run(1, "deploy-ssh rollback .#good --lock-attempts 1 --json >/root/log")
	w.run(0, `grep '"locked".*start of fault.service' /root/log; eval $(grep -o '"deploy-ssh rollback[^"]*--force-unlock' /root/log | tail -n 1 | tr -d '"')`, `stopped:\s+the\s+switch`)
	w.isBack()
	w.web(0, "systemctl list-jobs --no-legend; "+noWayBack, `^[^\n]*backup.service[^\n]*\n$`)
}

func TestRescueOnTheWayIntoEmergencyMode(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	w.web(0, "systemd-run -u stubborn -p KillSignal=SIGCONT -p TimeoutStopSec=infinity sleep infinity")
	w.run(1, impatientApply("slowStop"), `"rolled-back"`, "stop of stubborn.service")
	w.isBack()
}

func TestRollbackPastAHungRescue(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := newRescueWorld(t)
	w.run(0, "deploy-ssh apply .#goodOnce --settle-time 0")
	w.web(0, "touch /run/hang")
	w.interrupt(t, impatientApply("noSSH"), "[ ! -e /run/hang ] && systemctl is-active ssh.service")
	w.run(0, "timeout 200 deploy-ssh rollback .#good --force-unlock --settle-time 0", `start\s+of\s+once.service`)
	w.isBack()
	w.web(0, "systemctl is-active once.service; readlink /run/current-system; "+noWayBack, "system-goodOnce")
}

// doas removes SSH_CONNECTION, which tells the host on which port it must listen.
func TestRescueBehindDoas(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	w.web(0, "useradd -m -p '*' doer; cp -r /root/.ssh ~doer; chown -R doer ~doer; echo 'permit nopass doer' >/etc/doas.conf")
	const asDoer = `DEPLOY_SSH_NODES='{"defaults":{"user":"doer","elevate":"doas"}}' `
	w.run(1, asDoer+impatientApply("cutsOff"), `"rolled-back"`, "nothing listened on port 2201")
	w.isBack()
	w.web(0, "journalctl -q -t doas", "doer")
}

// onTrial runs scripts on a host, and has them read the kernel command line of a trial boot.
type onTrial struct{ *rig.Host }

func (h onTrial) Run(ctx context.Context, s remote.Script) error {
	_, err := h.Sh(ctx, "set +e; root=/root/trial; mkdir -p $root/proc $root/run; echo ' deploy-ssh.trial=1' >$root/proc/cmdline\n"+s.Text)
	return err
}

func TestExtendedTrialTimerSurvivesEmergencyMode(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := newRescueWorld(t)
	web1 := w.rig.Host("web1")
	w.web(0, `printf '[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/sh -c "systemctl is-active sysinit.target >/run/elapsed"\n' \
		>/run/systemd/system/deploy-ssh-trial.service`)
	if err := trial.Extend(t.Context(), onTrial{web1}, 20*time.Second); err != nil {
		t.Fatal(err)
	}
	w.web(0, "systemctl --no-block --job-mode=replace-irreversibly start emergency.target")
	w.await(t, web1, "grep -x inactive /run/elapsed")
}
