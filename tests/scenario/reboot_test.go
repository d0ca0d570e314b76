package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const rebootFlake = `{
  outputs = { self }:
    let toplevels = import ./toplevels { }; in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = [ {
        name = "w1"; host = "w1"; toplevel = toplevels.mkToplevel {
          name = "second"; kernel = "6.13.2";
          units."app.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nStateDirectory=app\nExecStart=/bin/test ! -e /root/broken\n"; };
        };
        deploy.reboot = "needed";
        duringReboot = [ {
          name = "unlock"; stdin = [ { file = "/root/passphrase"; } ];
          # It waits until the deploy has met the other key.
          run = ''grep -q 'another host key' /root/output
            ssh -T -o BatchMode=yes -o StrictHostKeyChecking=yes -o UserKnownHostsFile=/root/initrd_hosts "$DEPLOY_HOST"'';
        } ];
      } ];
    };
}
`

// lockDisk makes the host's boot wait for a passphrase, which another sshd takes on the same port. Its key has another
// type than the host's, and the script prints it.
const lockDisk = `ssh-keygen -q -t ecdsa -N '' -f /root/initrd_key
cat >/root/initrd <<'END'
mkdir -p /run/sshd
/usr/sbin/sshd -D -f /dev/null -h /root/initrd_key -o 'ForceCommand echo login >>/root/logins; cat >/run/typed' &
until grep -qsx 'open sesame' /run/typed; do sleep 0.1; done
kill $!
wait
END
cd /usr/lib/systemd/system
printf '%s\n' '[Unit]' DefaultDependencies=no Before=sysinit.target '[Service]' Type=oneshot RemainAfterExit=yes 'ExecStart=/bin/sh /root/initrd' >locked.service
ln -s ../locked.service sysinit.target.wants/
cut -d ' ' -f 2 /root/initrd_key.pub`

// A host that only waits for its new kernel is rebooted, once, and its boot goes on when the deployer has unlocked it.
func TestRebootWithALockedDisk(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, rebootFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	got, _ := w.apply(t, ".#nodes --reboot=never", 0) // it needs no passphrase
	want(t, "without a reboot", got, "w1 switched")

	w.sh(t, w1, "mount -t tmpfs tmpfs /var/lib/app; echo precious >/var/lib/app/db")
	got, by := w.apply(t, ".#nodes --no-steps", 1)
	want(t, "with data on a tmpfs", got, "w1 refused")
	has(t, by["w1"].Reason.Whole(), "the reboot would erase the data of app.service")
	w.sh(t, w1, "umount /var/lib/app")

	// The run with the reboot meets the host for the first time, when ssh is most willing to take a key.
	key := w.sh(t, w1, lockDisk)
	w.sh(t, r.Deployer, "umask 077; echo open sesame >/root/passphrase; echo w1 ecdsa-sha2-nistp256 "+key+" >/root/initrd_hosts")
	plan := w.plans(t, ".#nodes", 0)["w1"]
	want(t, "the plan", fmt.Sprint(plan.Actions, " ", plan.Reboot), "[boot-entry reboot] new kernel, initrd, kernel-modules")
	w.sh(t, r.Deployer, "rm ~/.local/state/deploy-ssh/known_hosts")
	out := w.call(t, ".#nodes --settle-time 0s --reboot-timeout 2m 2>&1 | tee /root/output", 0, "set -o pipefail;").Stdout
	has(t, out, "unlock: done", "switched")
	want(t, "booted", w.sh(t, w1, "readlink -f /run/booted-system"), plan.Wanted)
	want(t, "logins to the other sshd", w.sh(t, w1, "cat /root/logins"), "login")
	want(t, "files with its key or the passphrase", w.sh(t, r.Deployer, "grep -rlF -e "+key+" -e sesame ~/.local/state ~/.ssh /root/output || :"), "")

	got, _ = w.apply(t, ".#nodes --reboot", 0)
	want(t, "again", got, "w1 unchanged")

	// A unit fails in a boot that the run doesn't see.
	w.sh(t, w1, `echo 'sleep 1' >/root/initrd; touch /root/broken`)
	got, _ = w.apply(t, ".#nodes --reboot --force --no-steps --reboot-timeout 1s", 3)
	want(t, "an unseen boot", got, "w1 unknown")
	w.sh(t, r.Deployer, `await 'ssh -o ConnectTimeout=2 -o UserKnownHostsFile=~/.local/state/deploy-ssh/known_hosts w1 systemctl is-failed app'`)
	got, _ = w.apply(t, ".#nodes", 4)
	want(t, "the run after it", got, "w1 degraded")
}

const badBootFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      service = unit: command: { wantedBy = [ "multi-user.target" ]; text = "[Unit]\n${unit}\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=${command}\n"; };
      needy = service "Requires=gone.service" "/bin/true";
      slow = unit: service unit "/bin/sh -c 'until [ -e /run/go ]; do sleep 0.2; done'";
      kept = { "old.service" = needy; };
      node = name: more: [ { name = "w1"; host = "w1"; toplevel = mkToplevel ({ inherit name; } // more); } ];
    in {
      first = mkToplevel { name = "first"; };
      old = node "old" { units = kept; };
      down = node "down" { units = kept // { "app.service" = needy; }; };
      repaired = node "repaired" { units."app.service" = service "" "/bin/true"; };
      snippet = map (n: n // { secrets.s.command = [ "echo" "hunter2" ]; }) (node "snippet" { faults.activate = "fails"; });
      missing = node "missing" { faults.activate = "missing"; };
      other = node "other" { units = kept; };
      stuck = node "stuck" { units."db.service" = slow ""; };
      more = node "more" { units = { "db.service" = slow ""; "app.service" = service "" "/bin/true"; }; };
      late = node "late" { units = { "db.service" = slow "After=multi-user.target"; "app.service" = service "After=multi-user.target db.service" "/bin/true"; }; };
    };
}
`

// Neither a reboot nor the run after it may hide what a system has broken.
func TestBadBoots(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, badBootFlake)
	w := &stepsWorld{planner{r: r}}
	deploy := func(line string, code int, words ...string) {
		t.Helper()
		out := w.call(t, line+" --settle-time 0s --json", code, "").Stdout
		has(t, out, words...)
	}
	const ssh = "ssh -o ConnectTimeout=2 -o UserKnownHostsFile=~/.local/state/deploy-ssh/known_hosts w1 "
	rebootUntil := func(then string, reboot func()) {
		t.Helper()
		boot := w.sh(t, r.Host("w1"), "cat /proc/sys/kernel/random/boot_id")
		reboot()
		w.sh(t, r.Deployer, "await '"+ssh+"grep -v "+boot+" /proc/sys/kernel/random/boot_id && "+ssh+then+"'")
	}
	unseen := func(system, then string) {
		t.Helper()
		rebootUntil(then, func() { deploy(system+" --reboot --reboot-timeout 1s", 3, "unknown") })
	}
	const hangs = `systemctl list-jobs | grep "db.service.*running"`
	deploy(".#old --reboot --accept-degraded", 0, "did not start: old.service")
	deploy(".#old", 0, "unchanged")
	unseen(".#other", "systemctl is-active multi-user.target")
	deploy(".#old --reboot", 0, "still down, as before this deploy: old.service")
	deploy(".#down --reboot", 4, `did not start: app.service"`, "still down, as before this deploy: old.service")
	deploy(".#down --reboot", 4, `did not start: app.service`)
	if out := w.call(t, ".#repaired --reboot --settle-time 0s", 0, "").Stdout; strings.Contains(out, "journal") {
		t.Errorf("a healthy boot has a note: %s", out)
	}

	deploy(".#snippet --reboot", 4, "activation snippets failed (see journalctl -b): fault")
	deploy(".#snippet --reboot", 1, "activation-failed")

	unseen(".#missing", "test ! -e /run/current-system")
	deploy(".#repaired --reboot", 0, "switched")

	unseen(".#late", hangs)
	deploy(".#late --reboot", 4, "the boot has not finished; still waiting: app.service")
	w.sh(t, r.Host("w1"), "touch /run/go; systemctl --wait is-system-running || :")
	deploy(".#late --reboot", 0, "switched")
	deploy(".#late --reboot", 0, "unchanged")

	// Somebody else has rebooted the host. A switch starts no new service before the end of that boot.
	deploy(".#stuck", 0, "switched")
	rebootUntil(hangs, func() { w.sh(t, r.Deployer, ssh+"systemctl reboot || :") })
	deploy(".#more", 4, "did not start: app.service", "the boot has not finished; still waiting: multi-user.target")
	w.sh(t, r.Host("w1"), "touch /run/go; systemctl --wait is-system-running || :")
	deploy(".#more", 0, "switched")
}
