package deploy

import (
	"context"
	"errors"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// Command is a program that the operator wants to run on hosts.
type Command struct {
	// Args are the program and its arguments.
	Args []string
	// Root runs it as root instead of the login user. With OrLogin, a node that can't become root runs it anyway.
	Root, OrLogin bool
	// Limit is how long it may take on a node; 0 means no limit.
	Limit time.Duration
	// Parallel is how many nodes it runs on at once, at least 1.
	Parallel int
	// Attach, if not nil, runs in place of Args with the operator's own terminal. It returns the exit status.
	Attach func(context.Context, *session.Session) (int, error)
	// journal, if not nil, is printed in place of Args.
	journal *JournalQuery
}

// errTooLong is the cause of a context whose command took too long.
var errTooLong = errors.New("took too long")

// Prepare has the probe ask only what [Visit.Exec] needs.
func (w Visit) Prepare(c Command) { w.entry.script = session.Identifying(c.Root) }

// Exec runs the command on a host that was entered, provided that it is the one that the node means.
func (w Visit) Exec(ctx context.Context, c Command) (e report.Exec) {
	w.contain(func() {
		if w.Record.End() != nil || (c.Root && !c.OrLogin && !w.needsRoot("--root:")) {
			return
		}
		limited, cancel := ctx, context.CancelFunc(func() {})
		if c.Limit > 0 {
			limited, cancel = context.WithTimeoutCause(ctx, c.Limit, errTooLong)
		}
		defer cancel()
		var printed journalOutput
		status, err := w.runCommand(limited, c, &printed)
		if w.Record.Add(record.Executed{Failure: w.Fail(ctx, err), TimedOut: errors.Is(err, errTooLong), Limit: c.Limit}) {
			e.Status = &status // one that nobody saw is never reported
			e.NoEntries = c.journal != nil && printed.noEntries(status)
		}
	})
	e.Node, e.Notes = w.job.Node.Name, w.Record.Notes().Whole()
	e.Verdict, e.Reason = w.outcome()
	return e
}

// runCommand runs the command and returns its exit status.
func (w Visit) runCommand(ctx context.Context, c Command, printed *journalOutput) (int, error) {
	if c.Attach != nil {
		return c.Attach(ctx, w.Session)
	}
	if c.journal != nil {
		return w.printJournal(ctx, *c.journal, printed)
	}
	return w.runPrinting(ctx, c.Args, c.Root, w.output(report.Stdout), w.output(report.Stderr))
}

func (w Visit) runPrinting(ctx context.Context, args []string, asRoot bool, stdout, stderr *report.Pieces) (int, error) {
	status, err := w.Session.Remote.Exec(ctx, remote.Command{Doing: "running the command", Args: args, Root: asRoot, Stdout: stdout, Stderr: stderr})
	stdout.Flush()
	stderr.Flush()
	return status, err
}

// output passes on what a command prints.
func (w Visit) output(stream report.Stream) *report.Pieces {
	return &report.Pieces{Piece: func(piece []byte, open bool) {
		w.Log.Send(report.Record{Output: new(report.NewOutput(w.job.Node.Name, stream, piece, open))})
	}}
}
