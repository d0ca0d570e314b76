// Package profile has what the deploy of a NixOS system (package nixos) and that of other profiles (package script) work with.
// The connection, the copy, secrets and steps are the same for both.
package profile

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Work is what the phases of one node work with.
type Work struct {
	Record  *record.Record
	Session *session.Session
	Log     *report.Log
	// ID names this deploy of the node on its host.
	ID      string
	Secrets Secrets
	// Redact takes the run's secrets out of a host's words. Whoever rewrites such words must call it first.
	Redact func(string) string
	// Login tries a new SSH connection. It returns nil only if that worked, so an interrupt is a failure, too.
	Login func(context.Context) *cause.Failure
	// RebootNoticed says that a test login has found the host rebooted, which the record may not know yet.
	RebootNoticed bool
	// Follows is set while a script follows a run. That renews the hold, so the deployer need not become root meanwhile.
	Follows atomic.Bool
	// WhileDown returns a function that takes the node's steps for a reboot, until they have succeeded or ctx ends. That may
	// run beside the phase.
	WhileDown func() func(context.Context) []steps.Taken
	Guard     Guard

	// unsent are the records of phases that wait for [Work.Flush].
	unsent []*report.Phase
}

// Guard is the deployer's side of the host's guard, which undoes what has cut the host off. A method that finds that it has acted
// waits for its end, adds what it has done to the record, and returns [ErrCutOff].
type Guard interface {
	// Protect gives it an action that is about to begin.
	Protect(context.Context, activate.Undoable) error
	// Check asks whether it has acted.
	Check(context.Context) error
	// Renew is Check before an action is taken again. If the guard has ended meanwhile, a new one gets the unsettled actions.
	Renew(context.Context) error
	// Settle ends it without a test login.
	Settle(context.Context) error
	// TestLogin settles all that it has, or has it undo that if the login fails.
	TestLogin(context.Context) record.GuardedLogin
	// ID names it while it has actions, and is empty otherwise. Forget says that something else has settled those.
	ID() string
	Forget()
}

// ErrCutOff says that the host's guard has acted.
var ErrCutOff = errors.New("the host was cut off, so its guard has stepped in")

// Ended describes the end of a phase that began at this time.
func (w *Work) Ended(began time.Time) record.Ended {
	return record.Ended{At: time.Now(), Seconds: time.Since(began).Seconds(), Reconnects: w.Session.Reconnects()}
}

// EndPhase ends the present phase, and keeps its record until [Work.Flush].
func (w *Work) EndPhase(e record.Ended) {
	e.Address = w.Session.Address()
	w.Record.Add(e)
	w.unsent = append(w.unsent, w.Record.Report())
}

// Flush sends out the records of the phases that have ended. A verb that only visits the host has none.
func (w *Work) Flush() {
	for _, phase := range w.unsent {
		if w.Record.Plan().Goal != job.GoalVisit {
			w.Log.Emit(report.Record{Phase: phase})
		}
	}
	w.unsent = nil
}

// Forget drops all that has happened so far.
func (w *Work) Forget(j job.Job) { w.Record, w.unsent = record.New(j), nil }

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
		w.Record.Add(record.Interrupted{})
	}
	return ctx.Err() != nil
}

// Note notes an error that changes no verdict, behind what follows from it.
func (w *Work) Note(consequence string, err error) {
	if err != nil {
		w.Record.Add(record.Quoted(message.Of(consequence+": ", err)))
	}
}

// Look reads the host, even after an interrupt.
func (w *Work) Look(ctx context.Context) (host.Host, *cause.Failure) {
	ctx = context.WithoutCancel(ctx)
	now, err := w.Reread(ctx, session.Reading(probe.Observe(w.Record.Plan().ToBoot())))
	return now, w.Fail(ctx, err)
}

// Reread runs a script that reads a NixOS host. For a node without a system it reads only what any host has.
func (w *Work) Reread(ctx context.Context, script remote.Script) (host.Host, error) {
	if w.Record.Plan().Node.NoSystem {
		script = session.Reading(probe.WithoutSystem)
	}
	return w.Session.Reread(ctx, script)
}
