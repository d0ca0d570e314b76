package action

import (
	"cmp"
	"context"
	"embed"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("deploy/action", scriptFiles, command.Scripts)

// script returns the text of a program that uses notes.sh.
func (a *Actor) script(name string, step nodemap.Step, vars shell.Vars) string {
	vars["known"], vars["system"], vars["failed"] = "", "", strings.Join(a.FailedBefore, "\n")
	if line, _ := vars["line"].(string); line != "" {
		known := lists.Map(a.Earlier, host.OpenStep.Line)
		vars["known"], vars["system"] = strings.Join(known, "\n"), a.runs(step)
	}
	vars["root"], vars["step"], vars["orphaned"] = a.root, steps.Line(step.Name), command.Seconds(a.orphaned())
	return scripts.Program(name, vars).String()
}

// orphaned is how long a command whose connection was lost can keep the next action waiting.
func (a *Actor) orphaned() time.Duration { return a.Host.Patience() + 15*time.Second }

// bound is how long the deployer waits for an action that the host ends after a time limit.
func (a *Actor) bound(limit time.Duration) time.Duration {
	return limit + a.orphaned() + 30*time.Second
}

// line is what a host notes of a step: "RUN PART SYSTEM NAME".
func (a *Actor) line(step nodemap.Step) string {
	part := "after"
	if a.isBefore(step) {
		part = "before"
	}
	return strings.Join([]string{a.RunID, part, a.Node.Toplevel.String(), steps.Line(step.Name)}, " ")
}

func (a *Actor) isBefore(step nodemap.Step) bool {
	return slices.ContainsFunc(a.Node.Before, func(s nodemap.Step) bool { return s.Name == step.Name })
}

// runs is the system that the host should run during the step.
func (a *Actor) runs(step nodemap.Step) string {
	if a.isBefore(step) {
		return a.OldSystem
	}
	return cmp.Or(a.Variant, a.Node.Toplevel.String())
}

// note has the host note the step; an empty line forgets it.
func (a *Actor) note(ctx context.Context, doing string, step nodemap.Step, line string) error {
	return a.Host.Run(ctx, remote.Script{Doing: doing, Text: a.script("note.sh", step, shell.Vars{"line": line}), Timeout: a.bound(0)})
}
