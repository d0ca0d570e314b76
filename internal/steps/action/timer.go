package action

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// TimerUndo is a step that the host's timer has undone, or failed to undo.
type TimerUndo struct {
	Step nodemap.Step
	Err  error
}

// SetTimer has the host undo a step, and those of earlier calls, if it hears nothing from this deploy for the given time.
// The step is one of the node's, or has no name. A time of 0 stops the timer, and a negative one lets it act at once.
// It returns what the timer has already undone, and then the timer is over.
func (a *Actor) SetTimer(ctx context.Context, step nodemap.Step, silence time.Duration) (undone []TimerUndo, err error) {
	all, dir := slices.Concat(a.Node.Before, a.Node.After, []nodemap.Step{{}}), "/run/deploy-ssh-undo."+a.RunID
	number := slices.IndexFunc(all, func(s nodemap.Step) bool { return s.Name == step.Name })
	undo, stdin, err := a.timerUndo(step)
	if err != nil {
		return nil, err
	}
	vars := shell.Vars{"dir": dir, "silence": command.Seconds(silence), "grace": 10}
	if step.Name == "" {
		vars["grace"] = math.MaxInt32 // the timer can't see when the activation of a profile ends
	}
	vars["timer"] = scripts.Program("timer.sh", vars)
	vars["unit"], vars["number"], vars["undo"], vars["size"] = "deploy-ssh-"+a.RunID+"-undo", number, undo, len(stdin)
	var answer bytes.Buffer
	err = a.Host.Run(ctx, remote.Script{
		Doing: "setting the timer that undoes the steps", Text: scripts.Program("settimer.sh", vars).String(),
		Output: &answer, Timeout: a.bound(Timeout), Attended: true, Input: strings.NewReader(stdin),
	})
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(answer.String()) {
		var status int
		if _, err := fmt.Sscanf(line, "%d %d", &number, &status); err != nil || number < 0 || number >= len(all) {
			return nil, fmt.Errorf("the host's record %s/undone is damaged", dir)
		}
		undone = append(undone, TimerUndo{Step: all[number]})
		if status != 0 {
			undone[len(undone)-1].Err = fmt.Errorf("exit status %d; its output is in %s/log on the host", status, dir)
		}
	}
	return undone, nil
}

// timerUndo returns the program that undoes a step, which is empty if the host can't, and its input. Unlike [Actor.Undo], the
// program leaves the step unfinished, so the next deploy takes it again.
func (a *Actor) timerUndo(step nodemap.Step) (program, stdin string, err error) {
	step.Name = "" // so it clears no step's record
	switch {
	case !step.HasUndoOnHost():
		return "", "", nil
	case step.Put != nil:
		vars, err := placed(*step.Put)
		if err != nil {
			return "", "", err
		}
		return a.script("restore.sh", step, vars), "", nil
	}
	input, err := a.Vault.Fill(step.Stdin)
	return a.runScript(step, step.Undo, len(input.Reveal()), ""), input.Reveal(), err
}
