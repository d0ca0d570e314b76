// Package profile says what a deploy needs of a kind of profile: something in a host's store that has generations and
// an activation. All else, such as the connection, the copy, secrets and steps, is the same for every kind.
package profile

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Kind deploys one kind of profile in the deploy of one node.
type Kind interface {
	// Inspect reads a toplevel, in the deployer's store or in that of the host. It doesn't use the record.
	Inspect(ctx context.Context, toplevel string, onHost bool) (host.System, error)
	// Probe is the script that reads the host on its way there.
	Probe() string
	// Preview says what an activation would do to units, on a host that has the toplevel.
	Preview(ctx context.Context) (*report.Units, error)
	// Take takes one of the kind's own phases, and adds its events to the record.
	Take(ctx context.Context, phase job.Phase)
	// Login tries a new SSH connection. It returns nil only if that worked, so an interrupt is a failure, too.
	Login(ctx context.Context) *cause.Failure
	// GoBack activates the old generation again, because of why.
	GoBack(ctx context.Context, why string)
	// Reject has the host remember that what it runs has not been seen to work.
	Reject(ctx context.Context, r record.Rejection) error
}

// Work is what the phases of one node work with.
type Work struct {
	*record.Record
	Session *session.Session
	Log     *report.Log
	// ID names this deploy of the node on its host.
	ID      string
	Secrets Secrets
	// Follows is set while a script follows a run. That renews the hold, so the deployer need not become root meanwhile.
	Follows atomic.Bool
	// WhileDown returns a function that takes the node's steps for a reboot, until they have succeeded or ctx ends. That may
	// run beside the phase.
	WhileDown func() func(context.Context) []steps.Taken
}

// Secrets is what activations and reboots need of a node's secrets.
type Secrets interface {
	// Ask stands in front of a script that reads the host, which then compares its secrets.
	Ask() string
	// RestoreScript brings back the old ones on a host that goes back to this system by itself; empty if it needs none.
	RestoreScript(old string) string
	// Replace places those that a host has lost by its reboot, and Restart restarts their units.
	Replace(ctx context.Context, h host.Host) error
	Restart(ctx context.Context)
}

// Fail describes an error for the record; nil for none.
func (w *Work) Fail(ctx context.Context, err error) *cause.Failure {
	return w.Session.Explain(ctx, err)
}

// Taken reports whether a script of ours did nothing, because another deploy has taken the host.
func Taken(err error) bool {
	exit, ok := errors.AsType[*remote.ExitError](err)
	return ok && exit.Status == 75 // see hold.sh in package deploy
}

// Interrupted notes that the phase does nothing, if the run has been interrupted.
func (w *Work) Interrupted(ctx context.Context) bool {
	if ctx.Err() != nil {
		w.Add(record.Interrupted{})
	}
	return ctx.Err() != nil
}

// Note notes an error that changes no verdict, behind what follows from it.
func (w *Work) Note(consequence string, err error) {
	if err != nil {
		w.Add(record.Note(consequence + ": " + err.Error()))
	}
}

// Look reads the host, even after an interrupt.
func (w *Work) Look(ctx context.Context) (host.Host, *cause.Failure) {
	ctx = context.WithoutCancel(ctx)
	now, err := w.Reread(ctx, session.Reading(probe.Observe(w.Plan().ToBoot())))
	return now, w.Fail(ctx, err)
}

// Reread runs a script that reads a NixOS host. For a node without a system it reads only what any host has.
func (w *Work) Reread(ctx context.Context, script remote.Script) (host.Host, error) {
	if w.Plan().Node.NoSystem {
		script = session.Reading(probe.WithoutSystem)
	}
	return w.Session.Reread(ctx, script)
}
