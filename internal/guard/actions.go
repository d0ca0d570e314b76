package guard

import (
	"maps"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/switching"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Undoable is an action that a guard undoes only on evidence that it has cut the host off.
type Undoable struct {
	Kind UndoableKind
	Name string
	// Undo is a program for sh, which reads Input from descriptor 3. It is empty if the action has no undo.
	Undo, Input string
	// Command is the shell script that the action runs, or the path that it writes. It may touch a carrier of our connection.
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
	// Restarts are ours, when they follow steps that aren't settled. [Guard.RestartsScript] gives the guard their undo.
	Restarts UndoableKind = "restarts"
)

// OfActions is a guard that begins with steps or profiles. Both its systems are the one that the host runs.
type OfActions struct {
	Guard
	// Deploy is the deploy that it guards.
	Deploy string
	// SecretsSettled says that a test login has followed the secrets that Restore takes back.
	SecretsSettled bool
}

// Silence is how long the guard waits after the deployer's last sign before it decides. The lock's renewals must fit in that.
func (g OfActions) Silence() time.Duration { return max(g.Confirm, 30*time.Second) }

func (g OfActions) program() shell.Program {
	vars := g.inputs()
	maps.Copy(vars, shell.Vars{
		"deploy": g.Deploy, "secrets_settled": g.SecretsSettled, "silence": wholeSeconds(g.Silence()),
		"login_user": g.User, "login_units": strings.Join(host.LoginUnitPatterns, " "),
	})
	return Scripts.Program("actions.sh", vars).Then(Scripts.Program("guard.sh", vars))
}

// GiveScript hands the guard an action, whose input it reads from descriptor 3. The first action has the number 1, and starts the guard.
func (g OfActions) GiveScript(number int, u Undoable) string {
	vars := shell.Vars{
		"dir": folderOf(g.ID), "number": number, "login_user": g.User, "end_script": switching.EndProgram(),
		"action_name": string(u.Kind) + " " + u.Name, "undo": u.Undo, "size": len(u.Input), "busy": u.Busy, "noted": u.Noted,
		"uses": strings.Join(u.uses(), "\n"),
	}
	if number == 1 {
		maps.Copy(vars, g.inputsToStart(g.program()))
	}
	return Scripts.Program("give.sh", vars).String()
}
