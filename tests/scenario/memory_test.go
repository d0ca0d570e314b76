package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const memoryFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: command: more: [ ({
        name = "w1"; host = "w1";
        toplevel = mkToplevel {
          inherit name;
          units."app.service" = { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\nEnvironment=V=${name}\nExecStart=${command}"; };
        };
      } // more) ];
      steps = goBack: {
        before = [
          { name = "drain"; run = "touch /root/drained"; undo = "rm /root/drained"; }
          { name = "conf"; put = { path = "/root/conf"; text = if goBack then "returns" else "stays"; }; }
        ];
        after = [ { name = "health"; check.run = "test ! -e /root/sick"; autoRollback = goBack; } { name = "enable"; run = "rm -f /root/drained"; } ];
      };
    in {
      first = mkToplevel { name = "first"; };
      touchy = node "touchy" "/usr/bin/test ! -e /root/bad" { };
      bad = node "bad" "/bin/false" { };
      lingers = node "lingers" "/bin/false\nType=exec\nRemainAfterExit=no\nExecStopPost=/bin/sh -c 'until [ -e /run/go ]; do sleep 0.2; done'" { };
      stays = node "stays" "/bin/true" (steps false);
      returns = node "returns" "/bin/true" (steps true);
    };
}
`

// What happens between two tries must not turn the second one into a success.
func TestHostRemembersAFailure(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, memoryFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	deploy := func(line string, code int, words ...string) {
		t.Helper()
		has(t, w.call(t, line+" --settle-time 0s --json", code, "").Stdout, words...)
	}
	const returned, doubted = `"verdict":"returned"`, "is not known to work"
	w.sh(t, w1, "touch /root/sick")

	deploy(".#touchy", 0)

	// systemd still cleans up after the crash.
	deploy(".#lingers", 4, "failed units: app.service")
	deploy(".#lingers", 4, "failed units: app.service")
	want(t, "its state", w.sh(t, w1, "systemctl -P ActiveState show app; touch /run/go; await 'systemctl is-failed app' >/dev/null"), "deactivating")
	deploy(".#touchy", 0)

	// The way back breaks a unit.
	w.sh(t, w1, "touch /root/bad")
	deploy(".#returns", 1, returned, doubted)
	deploy(".#touchy", 4, "failed units: app.service")
	w.sh(t, w1, "rm /root/bad")
	deploy(".#touchy", 0, `"verdict":"switched"`)
	if !tooltest.IsWeekly(t) {
		return
	}

	// Somebody reboots the host after a second try.
	deploy(".#bad", 4)
	deploy(".#bad --reboot", 4)
	deploy(".#bad", 4)
	if err := w1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	deploy(".#bad", 4, "failed units: app.service")

	// Another system fails while the steps of the running one are open.
	deploy(".#stays --reboot", 4, "health")
	deploy(".#returns", 1, returned, "unfinished steps:")
	w.sh(t, w1, "test -e /root/drained")
	deploy(".#stays", 1, "health")
	w.sh(t, w1, "rm /root/sick")
	deploy(".#stays", 0)
	want(t, "the file of the step", w.sh(t, w1, "cat /root/conf"), "stays")
	w.sh(t, w1, "test ! -e /root/drained; test ! -e /nix/var/deploy-ssh-reboot; test ! -e /nix/var/deploy-ssh")
}
