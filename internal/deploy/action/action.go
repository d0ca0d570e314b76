// Package action does what steps say: it runs commands, puts files on hosts, gets files from them,
// and undoes that. It doesn't decide whether a step is due.
package action

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Timeout bounds an action that has no limit of its own.
const Timeout = 10 * time.Minute

// Actor acts for one node. Its steps come one after the other.
type Actor struct {
	Node nodemap.Node
	Host *remote.Runner
	// Local is the deployer, with the operator's environment.
	Local child.Local
	// RunID names this deploy of the node on its host.
	RunID string
	// Earlier are the steps that the host had noted as open when it was probed.
	Earlier []host.OpenStep
	// OldSystem is what the host ran when it was probed.
	OldSystem string
	// Variant, if not empty, is what the host runs after the activation in place of the node's system: a specialisation.
	Variant string
	// FailedBefore are the units whose failure is older than the steps. The host keeps them while a step is open.
	FailedBefore []string
	// Copied says that the host's store has the node's system, so that no command must ask again.
	Copied bool
	// Force writes files anew that are as wanted.
	Force bool
	// Outage is how much longer than [remote.Runner.Patience] a command on the host outlives a silent connection.
	Outage time.Duration
	// Vault has the secrets of the steps.
	Vault *vault.Vault
	// Withholds keeps the output of a command out of its error.
	Withholds bool

	// For tests: what stands before the paths of the host's notes, and takes the place of MostGot.
	root string
	most int64
}

// Do does the action of a step. The host notes the step as open before that, unless it only gets a
// file; see [Actor.Close]. output receives what a command prints, on both streams, as it comes.
//
// The error names the action and has the last lines of the command. If it is a [*remote.Error] of the
// kind Lost, nobody saw how the action ended. Its command runs on for a while, so that [Actor.Outcome] can
// ask for it. An interrupt stops it, and so does the next action, which waits for its end.
func (a *Actor) Do(ctx context.Context, step nodemap.Step, output io.Writer) error {
	stdin, err := a.Vault.Fill(step.Stdin)
	if err != nil {
		return err
	}
	switch {
	case step.Put != nil:
		return a.put(ctx, step)
	case step.Get != nil:
		return a.get(ctx, step)
	case !step.OnDeployer():
		return a.runOnHost(ctx, step, step.Run, stdin.Reveal(), a.line(step), output)
	}
	if err := a.note(ctx, "recording the step", step, a.line(step)); err != nil {
		return err
	}
	return a.runHere(ctx, step, step.Run, stdin.Reveal(), output)
}

// tryTimeout bounds a try that has no limit of its own. One that hangs must leave time for the next.
const tryTimeout = time.Minute

// Try runs the command of a step on the deployer, and doesn't contact the host, which may be down.
func (a *Actor) Try(ctx context.Context, step nodemap.Step, output io.Writer) error {
	stdin, err := a.Vault.Fill(step.Stdin)
	if err != nil {
		return err
	}
	step.Timeout = nodemap.Duration(step.Timeout.Or(tryTimeout))
	return a.runHere(ctx, step, step.Run, stdin.Reveal(), output)
}

// Undo reverts the action of a step that was begun, and has the host forget the step. It first waits until
// the host has ended a command that nobody waits for any more. So it has a time limit of its own, which is
// longer than that of the step. To undo twice does no harm, if the command of the undo can run twice.
func (a *Actor) Undo(ctx context.Context, step nodemap.Step, output io.Writer) error {
	stdin, err := a.Vault.Fill(step.Stdin)
	if err != nil {
		return err
	}
	switch {
	case step.Put != nil:
		return a.restore(ctx, step)
	case step.Undo.IsZero():
	case !step.OnDeployer():
		return a.runOnHost(ctx, step, step.Undo, stdin.Reveal(), "", output)
	default:
		if err := a.runHere(ctx, step, step.Undo, stdin.Reveal(), output); err != nil {
			return err
		}
		// The step is undone, whatever has become of the host. If that keeps its note, Close says so.
		_ = a.note(ctx, "clearing the record of the step", step, "")
		return nil
	}
	return a.note(ctx, "clearing the record of the step", step, "")
}

// Remember updates FailedBefore on a host that has open steps. Each action does so by itself.
func (a *Actor) Remember(ctx context.Context) error {
	return a.Host.Run(ctx, remote.Script{Doing: "recording the failed units", Text: a.script("remember.sh", nodemap.Step{}, shell.Vars{}), Timeout: a.bound(0)})
}

// Close has the host forget the steps of this deploy and of earlier ones, because they are done or undone. Only keep stay open,
// as an earlier deploy had noted them.
func (a *Actor) Close(ctx context.Context, keep ...host.OpenStep) error {
	runs := []string{a.RunID}
	for _, step := range a.Earlier {
		run, _, _ := strings.Cut(step.Line(), " ") // of a torn line that is all
		runs = append(runs, run)
	}
	var kept strings.Builder
	for _, step := range keep {
		kept.WriteString(step.Line() + "\n")
	}
	vars := shell.Vars{"runs": strings.Join(runs, " "), "kept": kept.String()}
	return a.Host.Run(ctx, remote.Script{Doing: "clearing the record of the steps", Text: a.script("close.sh", nodemap.Step{}, vars), Timeout: a.bound(0)})
}

// Disturbed reports whether a step was not begun because another deploy is at work on the host.
func Disturbed(err error) bool {
	exit, ok := errors.AsType[*remote.ExitError](err)
	return ok && exit.Status == 75 && exit.Words != "" // see notes.sh
}

// unseen adds to an error what is known of an action whose end nobody saw.
func unseen(err error, known string) error {
	if way, ok := errors.AsType[*remote.Error](err); !ok || way.Kind != remote.Lost {
		return err
	}
	return fmt.Errorf("%w; %s", err, known)
}

// here is a path on the deployer.
func (a *Actor) here(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(a.Local.Dir, name)
}
