package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The steps run what the test has put into /root/first and /root/second on the host.
const reviewFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      step = name: { inherit name; always = true; run = "sh /root/${name}"; };
      node = name: steps: [ ({
        name = "w1"; host = "w1";
        toplevel = mkToplevel { inherit name; units."app.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/usr/bin/test ! -e /run/broken";
        }; };
      } // steps) ];
      after = [ (step "first") (step "second") ];
    in {
      first = mkToplevel { name = "first"; };
      nodes = node "second" { inherit after; };
      before = node "second" { before = after; };
      waits = node "second" { after = [ { name = "wait"; on = "deployer"; always = true; run = "touch /root/waits; while [ -e /root/waits ]; do sleep 0.1; done"; } ]; };
      third = node "third" { inherit after; };
    };
}
`

func TestUnitsThatFailDuringSteps(t *testing.T) {
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, reviewFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	const (
		breaks  = "touch /run/broken; systemctl restart app || :"
		repairs = "rm -f /run/broken; systemctl restart app"
		named   = "failed during the steps: app.service"
	)
	deploy := func(args, first, second string, code int, words ...string) {
		t.Helper()
		w.sh(t, w1, "echo '"+first+"' >/root/first; echo '"+second+"' >/root/second")
		has(t, w.call(t, args+" --settle 0s --json", code, "").Stdout, words...)
	}
	deploy(".#nodes", ":", ":", 0, `"verdict":"switched"`)
	deploy(".#nodes", breaks, ":", 4, named)
	deploy(".#nodes", ":", ":", 0, `"verdict":"updated"`, "failed units: app.service")
	w.sh(t, w1, repairs)
	deploy(".#nodes", breaks, repairs, 0, `"verdict":"updated"`)
	deploy(".#nodes --accept-degraded", ":", breaks, 0, "accepted: "+named)
	w.sh(t, w1, repairs)
	deploy(".#before", ":", breaks, 4, named)

	w.sh(t, r.Deployer, "(deploy-ssh /root/fleet#waits --json; echo code $?) </dev/null >/root/out 2>&1 & await 'test -e /root/waits'")
	if err := w1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	has(t, w.sh(t, r.Deployer, "rm /root/waits; await 'grep -q ^code /root/out'; cat /root/out"), "the host rebooted during the steps", "code 4")

	// After an activation, the failure doesn't become an old one.
	deploy(".#third --goal test", breaks, ":", 4, named)
	deploy(".#third --goal test", ":", ":", 4, "app.service")
}
