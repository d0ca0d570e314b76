package activate

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/guard"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// This file starts the guard, gives it what to undo, and tells it what to do.

// guard describes the guard of the run.
func (r Run) guard() guard.Guard {
	return guard.Guard{ID: r.ID, Old: r.Old, New: r.Toplevel, User: r.User, Restore: r.Restore, NoReboot: r.NoReboot, Confirm: r.Confirm, Stuck: r.Stuck}
}

// RestartsScript puts restarts under the guard r, and starts that unless it runs.
func RestartsScript(r Run) string { return r.guard().RestartsScript() }

// Undoable is an action that a guard undoes only on evidence that it has cut the host off.
type Undoable = guard.Undoable

// These are the kinds of an [Undoable].
const (
	StepCommand       = guard.StepCommand
	StepFile          = guard.StepFile
	ProfileActivation = guard.ProfileActivation
	Restarts          = guard.Restarts
)

// ActionGuard is a guard that begins with steps or profiles. Its Run describes the system that the host runs, as both Toplevel and Old.
type ActionGuard struct {
	Run
	// Deploy is the deploy that it guards.
	Deploy string
	// SecretsSettled says that a test login has followed the secrets that Restore takes back.
	SecretsSettled bool
}

// Silence is how long the guard waits after the deployer's last sign before it decides.
func (g ActionGuard) Silence() time.Duration { return g.onHost().Silence() }

// Outage is how long a host that an action has cut off may be away: for that silence, three waits for a login between its
// undos, and the rescue after them.
func (g ActionGuard) Outage() time.Duration { return 3*g.Silence() + 2*time.Minute }

func (g ActionGuard) onHost() guard.OfActions {
	return guard.OfActions{Guard: g.guard(), Deploy: g.Deploy, SecretsSettled: g.SecretsSettled}
}

// Give hands the guard an action that is about to begin. They are numbered from 1, and the first one starts the guard. The
// action is guarded only if the state is [Waiting] or [Busy].
func (g ActionGuard) Give(ctx context.Context, conn Conn, number int, u Undoable) (GuardState, error) {
	script := remote.Script{Doing: "giving the guard an undo", Text: g.onHost().GiveScript(number, u), Attended: true, Input: strings.NewReader(u.Input)}
	states, err := readStates(ctx, conn, script, 1)
	if err != nil {
		return "", err
	}
	return states[0], nil
}

// GuardState is what a guard is doing.
type GuardState string

const (
	// Waiting means that it waits for a test login.
	Waiting GuardState = "waiting"
	// Busy means that what it guards is still running, so that a test login would prove nothing.
	Busy GuardState = "busy"
	// Acted means that it has begun to undo, and may have finished. [Return] follows it.
	Acted GuardState = "acted"
	// Asking means that it has acted, and waits for [ProveReachable] before it undoes more.
	Asking GuardState = "asking"
	// Over means that it has ended without an undo.
	Over GuardState = "over"
)

// Order is something that a guard is told to do.
type Order string

const (
	// Report changes nothing.
	Report Order = "report"
	// Settle ends a guard that has not acted.
	Settle Order = "settle"
	// Pass settles its actions so far, but keeps it for the steps that follow: one of those may show that they did harm.
	Pass Order = "pass"
	// Undo has it act at once, because a test login has failed.
	Undo Order = "undo"
	// Stop ends it even in the middle of an undo.
	Stop Order = "stop"
)

var ordering = map[Order]string{
	Report: "asking the guard", Settle: "settling the guard", Pass: "settling the steps so far",
	Undo: "telling the guard to undo", Stop: "stopping the guard",
}

// Tell gives some guards an order, and returns the state of each after that.
func Tell(ctx context.Context, conn Conn, order Order, ids ...string) ([]GuardState, error) {
	return readStates(ctx, conn, remote.Script{Doing: ordering[order], Text: guard.OrderScript(string(order), ids...)}, len(ids))
}

func readStates(ctx context.Context, conn Conn, script remote.Script, count int) ([]GuardState, error) {
	var answer strings.Builder
	script.Output, script.Timeout = &answer, 3*time.Minute
	if err := conn.Run(ctx, script); err != nil {
		return nil, err
	}
	states := lists.Map(strings.Fields(answer.String()), func(word string) GuardState { return GuardState(word) })
	isUnknown := func(s GuardState) bool { return !slices.Contains([]GuardState{Waiting, Busy, Acted, Asking, Over}, s) }
	if len(states) != count || slices.ContainsFunc(states, isUnknown) {
		return nil, message.Quoting(script.Doing+": expected its state", fmt.Sprintf("%.80q", answer.String()))
	}
	return states, nil
}

// ForgetUndos removes the record of a guard that has acted, because a good deploy has followed.
func ForgetUndos(ctx context.Context, conn Conn, id string) error {
	return conn.Run(ctx, remote.Script{Doing: "removing the record of an earlier guard", Text: guard.ForgetUndosScript(id)})
}
