package action

import (
	"path"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Undoable describes a step that acts on the host for the guard. Unlike [Actor.Undo], its undo leaves the step in the host's list,
// so that the next deploy takes it again.
func (a *Actor) Undoable(step nodemap.Step) (activate.Undoable, error) {
	u := activate.Undoable{Kind: activate.StepCommand, Name: steps.Line(step.Name), Noted: a.line(step)}
	step.Name = "" // so it clears no step's line
	if step.Put != nil {
		vars, err := placed(*step.Put)
		if err != nil {
			return u, err
		}
		u.Kind, u.Command, u.Undo = activate.StepFile, path.Clean(step.Put.Path), a.script("restore.sh", step, vars)
		return u, nil
	}
	u.Command = step.Run.Script + shell.Words(step.Run.Words...)
	if step.Undo.IsZero() {
		return u, nil
	}
	input, err := a.Vault.Fill(step.Stdin)
	u.Input = input.Reveal()
	u.Undo = scripts.Program("unattended.sh", nil).String() + a.runScript(step, step.Undo, len(u.Input), "")
	return u, err
}
