package activate

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file starts the guard, gives it what to undo, and tells it what to do.

// guardProgram is the guard of a switch or of restarts. No pre-switch check may veto its rollback, and that waits longer for a lock.
func guardProgram(r Run) shell.Program { return Scripts.Program("guard/guard.sh", guardVars(r)) }

func guardVars(r Run) shell.Vars {
	undo := r.wayBack()
	undo.Attempts, undo.Interval, undo.NoCheck = 600, time.Second, true
	vars := runInputs(undo, back)
	maps.Copy(vars, shell.Vars{
		"undone": r.Toplevel, "restore": r.Restore, "no_reboot": r.NoReboot,
		"confirm": wholeSeconds(r.Confirm), "stuck_after": wholeSeconds(r.stuckAfter()),
		"reading_interval": min(max(wholeSeconds(r.Confirm)/10, 1), 5),
	})
	return vars
}

// guardInputs are for a script that starts a guard with this program.
func guardInputs(r Run, program shell.Program) shell.Vars {
	return shell.Vars{"back_unit": r.backUnit(), "back_script": program, "old": r.Old, "old_shell": remote.CleanShellOf(r.Old)}
}

// RestartsScript puts restarts under the guard r, and starts that unless it runs.
func RestartsScript(r Run) string {
	vars := guardInputs(r, guardProgram(r))
	maps.Copy(vars, shell.Vars{"dir": r.dir(), "toplevel": r.Toplevel, "end_script": Scripts.Program("end.sh", nil)})
	return Scripts.Program("guard/restarts.sh", vars).String()
}

// Undoable is an action that a guard undoes only on evidence that it has cut the host off.
type Undoable struct {
	Kind UndoableKind
	Name string
	// Undo is a program for sh, which reads Input from descriptor 3. It is empty if the action has no undo.
	Undo, Input string
	// Command is the text of what the action runs, or the path that it writes. It may name a carrier of our connection.
	Command string
	// Noted is the line that the host notes when a step begins.
	Noted string
	// Busy is a program that succeeds while a profile's activation runs.
	Busy string
}

// UndoableKind says how much an undo can lose.
type UndoableKind string

const (
	// StepCommand is a step that runs a command, whose undo may lose data.
	StepCommand UndoableKind = "command"
	// StepFile is a step that puts a file.
	StepFile UndoableKind = "file"
	// ProfileActivation is that of a profile other than the system.
	ProfileActivation UndoableKind = "profile"
	// Restarts are ours, when they follow steps that aren't settled. [RestartsScript] gives the guard their undo.
	Restarts UndoableKind = "restarts"
)

// commandWord matches what may be the name of a program, a unit or a file.
var commandWord = regexp.MustCompile(`[\w@%+./-]+`)

// words are those of the command. A program's path counts by its name too.
func (u Undoable) words() []string {
	var all []string
	for _, word := range commandWord.FindAllString(u.Command, -1) {
		all = append(all, word)
		if _, program, isProgram := strings.Cut(word, "bin/"); isProgram && program != "" {
			all = append(all, program)
		}
	}
	return lists.Distinct(all)
}

// ActionGuard is a guard that begins with steps or profiles. Its Run describes the system that the host runs, as both Toplevel and Old.
type ActionGuard struct {
	Run
	// Deploy is the deploy that it guards.
	Deploy string
	// SecretsSettled says that a test login has followed the secrets that Restore takes back.
	SecretsSettled bool
}

// Silence is how long the guard waits after the deployer's last sign before it decides. The lock's renewals must fit in that.
func (g ActionGuard) Silence() time.Duration { return max(g.Confirm, 30*time.Second) }

// Outage is how long a host that an action has cut off may be away: for that silence, three waits for a login between its
// undos, and the rescue after them.
func (g ActionGuard) Outage() time.Duration { return 3*g.Silence() + 2*time.Minute }

func (g ActionGuard) program() shell.Program {
	vars := guardVars(g.Run)
	maps.Copy(vars, shell.Vars{
		"deploy": g.Deploy, "secrets_settled": g.SecretsSettled, "silence": wholeSeconds(g.Silence()),
		"login_user": g.User, "login_units": strings.Join(host.LoginUnitPatterns, " "),
	})
	return Scripts.Program("guard/actions.sh", vars).Then(Scripts.Program("guard/guard.sh", vars))
}

func (g ActionGuard) giveScript(number int, u Undoable) string {
	vars := shell.Vars{
		"dir": g.dir(), "number": number, "login_user": g.User, "end_script": Scripts.Program("end.sh", nil),
		"action_name": string(u.Kind) + " " + u.Name, "undo": u.Undo, "size": len(u.Input), "busy": u.Busy, "noted": u.Noted,
		"words": strings.Join(u.words(), "\n"),
	}
	if number == 1 {
		maps.Copy(vars, guardInputs(g.Run, g.program()))
	}
	return Scripts.Program("guard/give.sh", vars).String()
}

// Give hands the guard an action that is about to begin. They are numbered from 1, and the first one starts the guard. The
// action is guarded only if the state is [Waiting] or [Busy].
func (g ActionGuard) Give(ctx context.Context, conn Conn, number int, u Undoable) (GuardState, error) {
	script := remote.Script{Doing: "giving the guard an undo", Text: g.giveScript(number, u), Attended: true, Input: strings.NewReader(u.Input)}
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

func orderScript(order Order, ids []string) string {
	return Scripts.Program("guard/order.sh", shell.Vars{"order": order, "ids": strings.Join(ids, " "), "toplevel": ""}).String()
}

// Tell gives some guards an order, and returns the state of each after that.
func Tell(ctx context.Context, conn Conn, order Order, ids ...string) ([]GuardState, error) {
	return readStates(ctx, conn, remote.Script{Doing: ordering[order], Text: orderScript(order, ids)}, len(ids))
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
	return conn.Run(ctx, remote.Script{Doing: "removing the record of an earlier guard", Text: forgetUndosScript(id)})
}

func forgetUndosScript(id string) string {
	return Scripts.Program("guard/forgetundos.sh", shell.Vars{"id": id}).String()
}
