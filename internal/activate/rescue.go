package activate

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/guard"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// RescueTime is how long a host may wait in all while it rescues itself: for the switch, for each of two tries to switch back, and
// before it reboots.
func (r Run) RescueTime() time.Duration { return 4 * r.guard().StuckAfter() }

// ProveReachable makes a new login to a host that may be cut off during a run, so that it doesn't stop that run.
func ProveReachable(ctx context.Context, login FreshLogin, r Run) error {
	return login.RunAfterLogin(ctx, remote.Script{Doing: message.TestLogin, Text: guard.ReachedScript(r.ID, true)})
}

// ReportRefusal tells the host over the open connection that [ProveReachable] has failed.
func ReportRefusal(ctx context.Context, conn Conn, r Run) error {
	return conn.Run(ctx, remote.Script{Doing: "reporting the failed test login", Text: guard.ReachedScript(r.ID, false), Beside: true, Timeout: 30 * time.Second})
}

// NoLoginScript asks a host why new logins fail after the deploy with this id.
func NoLoginScript(id string) string {
	return Scripts.Program("nologin.sh", shell.Vars{"dir": Run{ID: id}.dir()}).String()
}

func takeOverScript(toplevel string) string {
	return Scripts.Program("takeover.sh", shell.Vars{"toplevel": toplevel}).String()
}

// StopSwitches stops the activations that deploy-ssh has started on a host and the jobs that they wait for, so that a switch to
// toplevel can begin. It returns what it has stopped, which may be nothing.
func StopSwitches(ctx context.Context, conn Conn, toplevel string) (stopped string, err error) {
	var out bytes.Buffer
	err = conn.Run(ctx, remote.Script{Doing: "stopping the unfinished switch", Text: takeOverScript(toplevel), Output: &out, Most: 64 << 10, Timeout: 5 * time.Minute})
	return strings.ReplaceAll(strings.TrimSpace(out.String()), "\n", ", "), err
}
