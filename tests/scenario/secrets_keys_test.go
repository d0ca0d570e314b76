package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// keysFlake has hives in the shape of colmena's makeHive. Their systems make the user app, and note which keys
// they find. As in colmena, the unit of a key ends when its file is deleted, and systemd starts it again. No file has the text of the token in one piece.
const keysFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      hive = version: ours: {
        __schema = "v0.5";
        nodes.w1.options.passthru.definitions = [ { deploy-ssh = ours // { deploy.settleTime = "0s"; }; } ];
        nodes.w1.config.system.build.toplevel = mkToplevel {
          name = "keys-${version}";
          units."look.service" = wanted ''
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=-/usr/sbin/useradd app
            ExecStart=/bin/sh -c 'echo ${version} $$(cat /run/keys/token /var/lib/keys/*) >/run/found'
          '';
          units."disk-key.service".text = ''
            [Service]
            Restart=always
            StandardInput=file:/var/lib/keys/disk.pem
            ExecStart=/bin/sh -c 'while [ $$(stat -c %%h -) != 0 ]; do sleep 0.05; done'
          '';
          units."app.service" = wanted ''
            [Unit]
            Requires=disk-key.service
            After=disk-key.service
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=/bin/sh -c 'cat /var/lib/keys/disk.pem >>/run/starts; ! grep -q bad /var/lib/keys/disk.pem'
          '';
        };
        nodes.w1.config.deployment = {
          targetHost = "w1"; targetUser = "root"; tags = [ ]; replaceUnknownProfiles = true;
          keys = builtins.mapAttrs (_: key: {
            text = null; keyFile = null; keyCommand = null; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation";
          } // key) {
            token = { path = "/run/keys/token"; text = "token-" + "text-${version}\n"; user = "app"; permissions = "0440"; };
            disk = { path = "/var/lib/keys/disk.pem"; keyFile = "/root/disk"; };
            post = { path = "/var/lib/keys/post"; keyCommand = [ "sed" "s/disk/post/" "/root/disk" ]; user = "app"; uploadAt = "post-activation"; };
          };
        };
      };
    in rec {
      first = mkToplevel { name = "first"; };
      plain = [ { name = "w1"; toplevel = first; } ];
      hive1 = hive "1" { };
      hive2 = hive "2" { };
      unhealthy = hive "2" { after = [ { name = "answers"; check.run = "false"; autoRollback = true; } ]; };
    };
}
`

func TestKeysOfColmena(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, keysFlake)
	w, w1 := planner{r: r}, r.Host("w1")
	call := rigworld.Script(t, r.Deployer, rigworld.Flake)
	run := func(code int, args string, patterns ...string) {
		t.Helper()
		if out := call(code, "deploy-ssh "+args+" 2>&1", patterns...); strings.Contains(out, "-text-") {
			t.Errorf("%s shows a key:\n%s", args, out)
		}
	}
	sees := func(script, text string) {
		t.Helper()
		want(t, script, w.sh(t, w1, "{ "+script+"; } | xargs"), text)
	}
	const texts = "cat /run/keys/token /var/lib/keys/*"
	call(0, "echo disk-text-1 >/root/disk")
	run(0, "plan .#hive1 --out /root/keys.plan", "disk, post, token")
	run(0, "apply --plan /root/keys.plan")
	sees("cat /run/found", "1 token-text-1 disk-text-1")
	sees("stat -c %U:%a /run/keys/token /var/lib/keys/* /var/lib/keys", "app:440 root:600 app:600 root:755")
	w.sh(t, w1, "test ! -e /run/deploy-ssh-secrets; echo mine >/var/lib/keys/.foreign")
	run(0, "apply .#hive1", "unchanged")

	// A new key restarts its service once. One that the service rejects is no success at the second try.
	call(0, "echo disk-text-0 >/root/disk")
	run(0, "secrets .#hive1", "updated")
	sees("cat /run/starts; systemctl -P NRestarts show disk-key", "disk-text-1 disk-text-0 0")
	call(0, "echo disk-text-bad >/root/disk")
	for range 2 {
		run(4, "apply .#hive1", "degraded.*app.service")
	}
	run(0, "rollback .#hive1")
	sees("systemctl is-active app; tail -n 1 /run/starts", "active disk-text-0")

	// The way back has the keys from before the activation, and those from after it.
	call(0, "echo disk-text-2 >/root/disk")
	run(5, "status .#hive1", "secret disk, secret post")
	run(0, "status .#hive1 --untrusted")
	run(1, "apply .#unhealthy", "placed post", "rolled back", "old secrets again")
	sees(texts, "token-text-1 disk-text-0 post-text-0")
	sees("stat -c %U:%a /run/keys/token /var/lib/keys/*", "app:440 root:600 app:600")

	// The next boot finds the keys on the disk.
	run(0, "apply boot .#hive2", "staged")
	if err := w1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	sees("await 'test -s /run/found'; cat /run/found", "2 disk-text-2 post-text-2")
	run(0, "secrets .#hive2", "placed token\n")
	call(0, "echo disk-text-3 >/root/disk")
	run(0, "apply boot .#hive1 --reboot")
	sees("grep -o disk-text-. /run/found; "+texts, "disk-text-3 token-text-1 disk-text-3 post-text-3")

	// A key that the map loses stays, as with colmena.
	run(0, "apply .#plain --settle-time 0s")
	sees("ls -A /var/lib/keys; cat /var/lib/keys/.foreign", ".foreign disk.pem post mine")
	call(1, "grep -rl -e token-text -e disk-text /root/keys.plan /root/.cache /root/.local")
}
