package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const outageFlake = `{
  outputs = { self }:
    let
      node = label: steps: [ ({
        name = "w1";
        deploy.confirmTimeout = "10s";
        toplevel = (import ./toplevels { }).mkToplevel { name = "w1"; inherit label; };
      } // steps) ];
      # The step ends the connection itself, and then prints more than a pipe holds.
      cut = "echo ran >>/root/log; ss -K sport = :22 >/dev/null; sleep 2; head -c 1000000 /dev/zero; ";
      migrate = run: { name = "migrate"; run = cut + run; undo = "echo undone >>/root/log"; };
    in {
      first = (import ./toplevels { }).mkToplevel { name = "first"; };
      succeeds = node "v2" { before = [ (migrate "sleep 6; echo finished >>/root/log") ]; };
      slow = node "v3" { after = [ (migrate "sleep 50; echo finished >>/root/log") ]; };
      fails = node "v4" { before = [ (migrate "exit 3") ]; };
      # It loses its exit status, as after a reboot.
      untold = node "v4" { before = [ (migrate "rm /run/deploy-ssh/acting") ]; };
      keys = node "v4" { before = [ { name = "keys"; put = { path = "/root/.ssh/authorized_keys"; mode = "0600"; text = "# nobody\n"; }; } ]; };
    };
}
`

func TestAStepOutlivesItsConnection(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22)}}, outageFlake)
	w, w1 := &stepsWorld{planner{r: r}}, r.Host("w1")
	deploy := func(t *testing.T, attribute string, code int, result, log string) (reason string) {
		t.Helper()
		w.sh(t, w1, ": >/root/log")
		got, by := w.apply(t, attribute, code)
		want(t, "the result", got, "w1 "+result)
		want(t, "what the step has done", w.sh(t, w1, "xargs </root/log"), log)
		return by["w1"].Reason.Whole() + "\n" + strings.Join(by["w1"].Notes.Whole(), "\n")
	}

	has(t, deploy(t, ".#succeeds", 0, "switched", "ran finished"), "reconnected")
	runWeekly(t, "for longer than the host waits for a deployer", func(t *testing.T) {
		deploy(t, ".#slow", 0, "switched", "ran finished")
	})
	runWeekly(t, "it fails", func(t *testing.T) {
		has(t, deploy(t, ".#fails", verdict.ExitFailed, "before-failed", "ran undone"), "exit status 3")
	})
	t.Run("an undo that cures a lock-out gets another login", func(t *testing.T) {
		has(t, deploy(t, ".#keys", verdict.ExitFailed, "rolled-back", ""), "new logins failed until the steps were undone")
	})
	t.Run("nobody can tell", func(t *testing.T) {
		has(t, deploy(t, ".#untold", verdict.ExitUnknown, "unknown", "ran"), `unfinished steps: "migrate"`)
	})
}
