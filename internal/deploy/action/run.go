package action

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// lastWords bounds the part of an error that is a command's own output.
const lastWords = 2 << 10

// runOnHost runs a command on the host. line is what the host notes before; it is empty for
// an undo, after which the host forgets the step.
func (a *Actor) runOnHost(ctx context.Context, step nodemap.Step, c nodemap.Command, stdin string, line string, output io.Writer) error {
	limit, doing := step.Timeout.Or(Timeout), steps.DescribeCommand(c, step.Place)
	tail, began := &child.Tail{Limit: lastWords}, time.Now()
	err := a.Host.Run(ctx, remote.Script{
		Doing:  doing,
		Text:   a.runScript(step, c, len(stdin), line),
		Output: io.MultiWriter(tail, output), Most: -1, Timeout: a.bound(limit),
		Attended: true, Input: strings.NewReader(stdin),
	})
	var exit *remote.ExitError
	switch {
	case err == nil:
		return nil
	case !errors.As(err, &exit):
		a.stopIfInterrupted(ctx, line)
		return unseen(err, "what the command has done is unknown")
	case exit.Status == 76 && exit.Words != "": // see refuse_second_run
		return &remote.Error{Kind: remote.Lost, Doing: doing, Words: "a lost connection has begun it"}
	case exit.Words != "":
		return err // it didn't start
	}
	return a.failed(doing, describeExit(exit.Status, limit, began), tail)
}

// describeExit says how a command on the host has failed.
func describeExit(status int, limit time.Duration, began time.Time) string {
	switch {
	case slices.Contains([]int{124, 125, 137}, status) && time.Since(began) >= limit:
		return tooLong(limit)
	case status > 128:
		return fmt.Sprintf("signal: %v", syscall.Signal(status-128))
	}
	return fmt.Sprintf("exit status %d", status)
}

// runScript is the program of [Actor.runOnHost], for an input of this size.
func (a *Actor) runScript(step nodemap.Step, c nodemap.Command, size int, line string) string {
	vars, words := steps.Variables(a.Node, a.OldSystem), command.Words(c, true)
	vars["limit"], vars["user"], vars["programs"], vars["size"] = command.Seconds(step.Timeout.Or(Timeout)), step.As, command.Programs(step.Place), size
	vars["arguments"], vars["line"], vars["copied"] = shell.Words(words...), line, a.Copied
	vars["outage"] = int(a.Outage.Seconds())
	vars["needs"] = strings.Join(command.StorePaths(step.Place, append(step.Stdin.PlainParts(), words...)), " ")
	return a.script("run.sh", step, vars)
}

// runHere runs a command on the deployer.
func (a *Actor) runHere(ctx context.Context, step nodemap.Step, c nodemap.Command, stdin string, output io.Writer) error {
	limit, doing := step.Timeout.Or(Timeout), steps.DescribeCommand(c, step.Place)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	tail := &child.Tail{Limit: lastWords}
	words := command.Words(c, true)
	local, err := command.OnDeployer(ctx, a.Local, step.Place, steps.Variables(a.Node, a.OldSystem), append(step.Stdin.PlainParts(), words...)...)
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	_, err = local.Run(limited, child.Command{
		Name: "/bin/sh", Args: append([]string{"-c", scripts.Program("here.sh", nil).String(), "sh"}, words...),
		Stdin: strings.NewReader(stdin), Stdout: io.MultiWriter(tail, output), Subject: doing,
	})
	var exit *child.Error
	switch {
	case err == nil:
		return nil
	case ctx.Err() == nil && limited.Err() != nil:
		return a.failed(doing, tooLong(limit), tail)
	case errors.As(err, &exit) && exit.Cause == nil:
		return a.failed(doing, fmt.Sprintf("exit status %d", exit.ExitCode), tail)
	case errors.As(err, &exit):
		return a.failed(doing, exit.Cause.Error(), tail)
	}
	return err
}

func tooLong(limit time.Duration) string {
	return fmt.Sprintf("it took longer than %v and was stopped", limit)
}

// failed is the error of a command that ended without success.
func (a *Actor) failed(doing, how string, tail *child.Tail) error {
	if a.Withholds {
		return message.Quoting(doing+": "+how, message.Withheld)
	}
	return message.Quoting(doing+": "+how, cmp.Or(tail.Text(), "it printed nothing"))
}
