package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Command is a program that the operator wants to run on hosts.
type Command struct {
	// Args are the program and its arguments.
	Args []string
	// Root runs it as root instead of the login user.
	Root bool
	// Limit is how long it may take on a node; 0 means no limit.
	Limit time.Duration
	// Parallel is how many nodes it runs on at once, at least 1.
	Parallel int
}

// errTooLong is the cause of a context whose command took too long.
var errTooLong = errors.New("took too long")

// Exec runs a command on each node, in order, c.Parallel at a time. Like a deploy it probes hosts
// before their turn, so that no host passes for another node's machine. A command that fails does
// not stop the later ones. When ctx ends, no further command starts. There is one result for each
// node, in order.
func (f *Fleet) Exec(ctx context.Context, nodes []nodemap.Node, c Command) []report.Exec {
	f.Rollout = rollout.Policy{Parallel: c.Parallel}
	f.register(nodes)
	all := make([]report.Exec, len(nodes))
	ways := make([]*access, len(nodes))
	var probed []*access
	contacted := map[string]string{}
	for i, node := range nodes {
		a := &access{}
		a.prepare(ctx, f, i, node, remote.Script{Doing: identifying.Doing, Text: identifying.Text, AsLogin: !c.Root})
		ways[i] = a
		end := f.decided(node, nil)
		if end == nil {
			end = f.takenAddress(node, contacted)
		}
		if end != nil {
			all[i] = report.Exec{Verdict: end.Verdict, Reason: end.Reason}
		} else {
			probed = append(probed, a)
		}
	}
	defer probeAhead(probed)()
	work := pool.New().WithMaxGoroutines(f.Rollout.AtOnce())
	for i, a := range ways {
		work.Go(func() {
			began := time.Now()
			if all[i].Verdict == "" {
				all[i] = a.exec(ctx, c)
			}
			all[i].Time, all[i].Node, all[i].Seconds = time.Now(), a.node.Name, time.Since(began).Seconds()
			a.emit(report.Record{Exec: &all[i]})
		})
	}
	work.Wait()
	return all
}

// exec runs the command, provided that the host is the one that the node means.
func (a *access) exec(ctx context.Context, c Command) report.Exec {
	defer a.release()
	if ctx.Err() != nil {
		a.abandon()
		close(a.begun)
		a.close()
		return report.Exec{Verdict: verdict.NotStarted, Reason: "the run was interrupted"}
	}
	close(a.begun)
	defer a.close()
	var notes []string
	var end *verdict.Decision
	for _, entered := range a.enter(ctx) {
		notes, end = append(notes, entered.notes...), entered.end
	}
	if end == nil && c.Root && a.host.UID != 0 {
		end = &verdict.Decision{Verdict: verdict.ElevationRefused,
			Reason: fmt.Sprintf("--root: the login user has uid %d, and the node has no elevate setting that says how to become root", a.host.UID)}
	}
	if end != nil {
		return report.Exec{Verdict: end.Verdict, Reason: end.Reason, Notes: notes}
	}

	limited, cancel := ctx, context.CancelFunc(func() {})
	if c.Limit > 0 {
		limited, cancel = context.WithTimeoutCause(ctx, c.Limit, errTooLong)
	}
	defer cancel()
	stdout, stderr := a.output(report.Stdout), a.output(report.Stderr)
	status, err := a.remote.Exec(limited, remote.Command{Doing: "running the command", Args: c.Args, Root: c.Root, Stdout: stdout, Stderr: stderr})
	stdout.Flush()
	stderr.Flush()
	e := judgeCommand(status, err, ctx.Err() != nil, c.Limit)
	e.Notes = notes
	return e
}

// judgeCommand judges how a command ended. A status that nobody saw is never reported.
func judgeCommand(status int, err error, interrupted bool, limit time.Duration) report.Exec {
	var way *remote.Error
	switch {
	case err == nil:
		return report.Exec{Status: &status}
	case errors.As(err, &way) && way.Kind == remote.ElevationRefused:
		return report.Exec{Verdict: verdict.ElevationRefused, Reason: err.Error()}
	case interrupted:
		return report.Exec{Verdict: verdict.Unknown, Reason: "interrupted; the host stops the command"}
	case errors.Is(err, errTooLong):
		return report.Exec{Verdict: verdict.TimedOut, Reason: fmt.Sprintf("running the command: it did not end within %v, so the host stops it", limit)}
	}
	return report.Exec{Verdict: verdict.Unknown, Reason: err.Error() + "; the host stops the command, but its exit status is lost"}
}

// output passes on what a command prints.
func (a *access) output(stream report.Stream) *report.Pieces {
	return &report.Pieces{Piece: func(piece []byte, open bool) {
		o := report.NewOutput(a.node.Name, stream, piece, open)
		a.fleet.emit(report.Record{Output: &o})
	}}
}
