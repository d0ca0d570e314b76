package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// These are situations in which a command once ended well without doing its job, or left the user without a next step.
func TestTraps(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, wayOutFlake)
	w := &wayOut{planner{r: r}, r.Host("web")}
	t.Run("secrets and a health check with a rollback", w.secretsWithRollback)
	runWeekly(t, "secrets and a plain health check", w.secretsWithPlainCheck)
	runWeekly(t, "a socket gets another port", w.movedSocket)
	t.Run("a key without a terminal", w.keyWithoutTerminal)
}

func (w *wayOut) secretsWithRollback(t *testing.T) {
	good := w.begin(t, "", `
		before = [ { name = "drain"; run = "echo ran >>/root/steps"; } ];
		after = [ { name = "logs in"; check.run = "! grep wrong /root/started"; autoRollback = true; } { name = "enable"; run = "echo ran >>/root/steps"; } ];`)
	w.sh(t, w.web, "rm /root/steps")
	w.password(t, "wrong")
	has(t, w.ends(t, "secrets .#map", verdict.WentBack).Reason.Whole(), "logs in")
	want(t, "after a bad secret", w.is(t), good)

	w.ends(t, "secrets .#map --no-steps", verdict.Updated)
	w.sh(t, w.web, "[ ! -e /root/steps ]")
}

func (w *wayOut) secretsWithPlainCheck(t *testing.T) {
	good := w.begin(t, "", `after = [ { name = "logs in"; check.run = "! grep wrong /root/started"; } ];`)
	w.password(t, "wrong")
	w.ends(t, "secrets .#map", verdict.AfterFailed)
	w.follow(t, w.ends(t, "apply .#map", verdict.AfterFailed).Commands, "go back")
	want(t, "after the suggested rollback", w.is(t), good)
}

func (w *wayOut) movedSocket(t *testing.T) {
	units := func(port int, setting string) string {
		return fmt.Sprintf(`units = {
			"api.socket" = { wantedBy = [ "multi-user.target" ]; text = "[Socket]\nListenStream=127.0.0.1:%d\n"; };
			"api.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nExecStart=/bin/sleep infinity\n%s\n"; };
		};`, port, setting)
	}
	listens := func(port int) {
		t.Helper()
		want(t, "ports and service", w.sh(t, w.web, "echo $(ss -Hltn | grep -o ':800[0-9]') $(systemctl is-active api)"), fmt.Sprintf(":%d active", port))
	}
	w.begin(t, units(8001, ""), "")
	w.wants(t, units(8002, ""), "")
	w.ends(t, "apply .#map", verdict.Switched)
	listens(8002)

	const noRestart = "X-RestartIfChanged=false"
	w.begin(t, units(8002, noRestart), "")
	w.wants(t, units(8003, noRestart), "")
	failed := w.ends(t, "apply .#map", verdict.Degraded)
	has(t, w.call(t, "status .#map", verdict.ExitBroken).Stdout, "broken", "are restarted: api.socket", "sh api.socket")
	w.follow(t, failed.Commands, "restart")
	has(t, w.follow(t, failed.Commands, "again"), `"switched"`)
	listens(8003)
}

func (w *wayOut) keyWithoutTerminal(t *testing.T) {
	deployer := rigworld.Script(t, w.r.Deployer, rigworld.Flake)
	session := func(prompt string) string {
		types := "await " + shell.Line("grep -q '"+prompt+"' /root/screen") + ` >&2; echo 'echo $((6*7)); tty; exit 0'; await 'grep -q 42 /root/screen' >&2`
		return "rm -f /root/screen; { " + types + "; } | script -qefc 'deploy-ssh ssh .#map web' /root/screen"
	}
	if screen := deployer(0, session("# "), "42", "/dev/pts/"); strings.Contains(screen, "warning") {
		t.Errorf("with a terminal:\n%s", screen)
	}
	w.sh(t, w.web, "cp /root/.ssh/authorized_keys /root/keys; sed -i 's/^/restrict /' /root/.ssh/authorized_keys")
	defer w.sh(t, w.web, "cp /root/keys /root/.ssh/authorized_keys")
	if screen := deployer(0, session("^sh.*# "), "42", "no terminal", "restrict = false"); strings.Contains(screen, "PTY") {
		t.Errorf("without one:\n%s", screen)
	}
}
