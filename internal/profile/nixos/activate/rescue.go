package activate

import (
	"bytes"
	"context"
	_ "embed"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	//go:embed back.sh
	timerFunctions string
	//go:embed stop.sh
	stopFunctions string
	//go:embed stuck.sh
	stuckFunctions string
	//go:embed rescue.sh
	rescueFunctions string
	//go:embed direct.sh
	directFunctions string
	//go:embed lastresort.sh
	lastResortFunctions string
	//go:embed takeover.sh
	takeOverText string
	//go:embed reached.sh
	reachedText string
)

// rescueScript has the functions that only the rollback timer's run needs, apart from [probe.NetworkFunctions].
var rescueScript = probe.HealthFunctions + probe.PassphraseFunction +
	shell.WithoutComments(timerFunctions+stopFunctions+stuckFunctions+rescueFunctions+directFunctions+lastResortFunctions)

// RescueTime is how long a host may wait in all while it rescues itself: for the switch, for each of two tries to switch back, and
// before it reboots.
func (r Run) RescueTime() time.Duration { return 4 * r.stuckAfter() }

func (r Run) stuckAfter() time.Duration { return max(r.Stuck, r.Confirm) }

// timerVariables are those of the rollback timer's run. No pre-switch check may veto it, and it waits longer for a lock.
func timerVariables(r Run) string {
	undo := r.wayBack()
	undo.Attempts, undo.Interval, undo.NoCheck = 600, time.Second, true
	return runVariables(undo, back) + shell.Assign(shell.Vars{"restore": r.Restore, "no_reboot": r.NoReboot, "stuck_after": wholeSeconds(r.stuckAfter())})
}

func reachedScript(r Run, worked bool) string {
	return shell.Assign(shell.Vars{"dir": r.dir(), "worked": worked}) + reachedText
}

// ProveReachable makes a new login to a host that may be cut off during a run, so that it doesn't stop that run.
func ProveReachable(ctx context.Context, login FreshLogin, r Run) error {
	return login.RunAfterLogin(ctx, remote.Script{Doing: "trying a test login", Text: reachedScript(r, true)})
}

// ReportRefusal tells the host over the open connection that [ProveReachable] has failed.
func ReportRefusal(ctx context.Context, conn Conn, r Run) error {
	return conn.Run(ctx, remote.Script{Doing: "reporting the failed test login", Text: reachedScript(r, false), Beside: true, Timeout: 30 * time.Second})
}

func takeOverScript(toplevel string) string {
	return shell.Assign(shell.Vars{"toplevel": toplevel}) + hostFunctions + shell.WithoutComments(listFunction+stopFunctions+takeOverText)
}

// StopSwitches stops the activations that deploy-ssh has started on a host and the jobs that they wait for, so that a switch to
// toplevel can begin. It returns what it has stopped, which may be nothing.
func StopSwitches(ctx context.Context, conn Conn, toplevel string) (stopped string, err error) {
	var out bytes.Buffer
	err = conn.Run(ctx, remote.Script{Doing: "stopping the unfinished switch", Text: takeOverScript(toplevel), Output: &out, Most: 64 << 10, Timeout: 5 * time.Minute})
	return strings.ReplaceAll(strings.TrimSpace(out.String()), "\n", ", "), err
}
