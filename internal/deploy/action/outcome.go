package action

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Outcome is what has become of an action whose connection was lost.
type Outcome struct {
	State State
	// Err is why a command that has [Ended] has failed.
	Err error
}

// State is how far such an action has got.
type State int

const (
	// Unknown means that the command was begun, but the host has no status that it has ended with by itself.
	Unknown State = iota
	// Running means that the host is still at work on it.
	Running
	// Ended means that the command has ended by itself, or by the step's timeout.
	Ended
	// Repeatable means that no command was begun. A file is put or fetched whole or not at all, so that can always be done again.
	Repeatable
)

// Outcome asks the host about an action that [Actor.Do] has begun at this time, and lost. If that is still running, it waits a few
// seconds, and keeps the host from stopping it.
func (a *Actor) Outcome(ctx context.Context, step nodemap.Step, began time.Time) (Outcome, error) {
	const doing = "asking what has become of the step"
	var answer strings.Builder
	line := a.line(step)
	err := a.Host.Run(ctx, remote.Script{Doing: doing, Text: a.script("outcome.sh", step, shell.Vars{"line": line}), Output: &answer})
	if err != nil {
		a.stopIfInterrupted(ctx, line)
		return Outcome{}, err
	}
	outcome, ok := outcomeOf(strings.TrimSpace(answer.String()), step, began)
	if !ok {
		return Outcome{}, message.Quoting(doing+": expected its state", fmt.Sprintf("%.80q", answer.String()))
	}
	return outcome, nil
}

// outcomeOf reads the answer of outcome.sh.
func outcomeOf(answer string, step nodemap.Step, began time.Time) (_ Outcome, ok bool) {
	limit := step.Timeout.Or(Timeout)
	runsOnHost := step.Put == nil && step.Get == nil && !step.OnDeployer()
	number, hasExited := strings.CutPrefix(answer, "exit ")
	status, err := strconv.Atoi(number)
	switch {
	case answer == "running" && time.Since(began) > limit+lateEnd:
		return Outcome{State: Unknown}, true
	case answer == "running":
		return Outcome{State: Running}, true
	case answer == "not begun", answer == "unknown" && !runsOnHost:
		return Outcome{State: Repeatable}, true
	case answer == "unknown":
		return Outcome{State: Unknown}, true
	case !hasExited || err != nil:
		return Outcome{}, false
	case status == 0:
		return Outcome{State: Ended}, true
	case status == 128+int(syscall.SIGPIPE): // the lost connection has ended it
		return Outcome{State: Unknown}, true
	}
	doing := steps.DescribeCommand(step.Run, step.Place)
	return Outcome{State: Ended, Err: fmt.Errorf("%s: %s; its last output was lost with the connection", doing, describeExit(status, limit, began))}, true
}

const (
	// lateEnd is how long after the step's timeout the host may need to end a command, which began a moment after we sent it.
	lateEnd = 15 * time.Second
	// stopLimit is short, because people press Ctrl-C when a connection hangs.
	stopLimit = 5 * time.Second
)

// stopIfInterrupted tells the host that nobody comes back for the command of this line. Otherwise the host stops it later.
func (a *Actor) stopIfInterrupted(ctx context.Context, line string) {
	if ctx.Err() == nil || !a.Host.Alive() {
		return
	}
	text := a.script("stop.sh", nodemap.Step{}, shell.Vars{"line": line})
	_ = a.Host.Run(context.WithoutCancel(ctx), remote.Script{Doing: "stopping the command", Text: text, Timeout: stopLimit})
}
