package deploy

import (
	"context"
	"embed"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/process"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

//go:embed edited.sh endstop.sh freeze.sh hold.sh logs.sh lostguests.sh match.sh revive.sh trouble.sh
var scriptFiles embed.FS

var hostScripts = shell.NewLibrary("deploy", scriptFiles, probe.Scripts, command.Scripts)

const (
	// lease is how long a hold lasts without a renewal: longer than a host waits for a sign from a dead deployer, and
	// shorter than the next deploy waits, both by default. A step's command that still runs ends when another deploy takes the hold.
	lease = 45 * time.Second
	// releaseLimit bounds the release, without which a hold ends by itself.
	releaseLimit = 10 * time.Second
)

// lock is the right of one deploy to change its host, from its first change to its end. The host calls it the hold.
type lock struct {
	*profile.Work
	vars     shell.Vars // those of hold.sh; nil before the first phase that needs the hold
	stop     context.CancelFunc
	renewing conc.WaitGroup
	// unanswered says that the request for the lock failed in a way that may still have taken it.
	unanswered bool
	// permit is nil if the deploy may change its host at any time. isPermitted says that it has agreed.
	permit      Permit
	isPermitted bool
}

// Permit waits until a deploy may make its first change, or says why it must not. It is asked before the deploy takes the host's
// lock, and again with the lock.
type Permit func(ctx context.Context, isLocked bool) (refusal string)

// RequirePermit makes the deploy ask before its first change.
func (w *Worker) RequirePermit(permit Permit) { w.lock.permit = permit }

// around runs a phase, with the lock if it needs that.
func (l *lock) around(ctx context.Context, phase job.Phase, act func(context.Context)) {
	switch p := l.Record.Plan(); {
	case !p.NeedsHold(phase) || ctx.Err() != nil:
		act(ctx)
	case !p.Holds && p.Lock.StopsSwitch:
		if l.take(ctx) && l.stopSwitch(ctx) {
			act(ctx)
		}
	case !p.Holds && p.HoldsByActivation(phase) && l.permit == nil:
		l.arm(ctx)
		act(ctx)
		if !l.Record.Plan().Preceded {
			l.Record.Add(record.Held{})
		}
	case l.take(ctx):
		act(ctx)
	}
}

// take takes the lock on the host, and reports whether the deploy has it and may change the host.
func (l *lock) take(ctx context.Context) bool {
	if l.permit == nil || l.isPermitted || !l.Record.Phase().NeedsRoom() {
		return l.request(ctx)
	}
	obeysFreeze := l.Record.Plan().Freeze.Obeys // the lock ends that, but the deploy may wait for a long time with it
	hasRoom := l.ask(ctx, false) && l.request(ctx) && l.ask(ctx, true)
	l.isPermitted = hasRoom && (!obeysFreeze || l.isStillUnfrozen(ctx))
	return l.isPermitted
}

// allowsStarts reports whether the deploy may start failed units again. Only a run with limits for replicas takes the lock for that,
// so that other deploys see the host as busy.
func (l *lock) allowsStarts(ctx context.Context) bool {
	if l.permit != nil {
		return l.take(ctx)
	}
	return !l.Record.Plan().Freeze.Obeys || l.isStillUnfrozen(ctx)
}

// ask reports whether the permit agrees, and ends the deploy if it doesn't.
func (l *lock) ask(ctx context.Context, isLocked bool) bool {
	refusal := l.permit(ctx, isLocked)
	if refusal != "" {
		l.Record.Add(record.HeldBack(refusal))
	}
	return refusal == ""
}

// request asks the host for its lock, and reports whether the deploy has it.
func (l *lock) request(ctx context.Context) bool {
	if !l.passesFreeze(ctx) {
		return false
	}
	if !l.Record.Plan().CanHold() {
		return true
	}
	l.arm(ctx)
	if l.Record.Plan().Holds {
		return true
	}
	err := l.Session.Retry(ctx, func() error { return l.call(ctx, "locking the host", "hold") })
	switch {
	case profile.Taken(err):
		l.Record.Add(record.Preceded{})
	case err != nil:
		l.unanswered = true
		l.Record.Add(record.Failed{Failure: l.Fail(ctx, err)})
	default:
		l.Record.Add(record.Held{})
	}
	return err == nil
}

// arm has each later script that writes take or check the hold, and keeps that alive.
func (l *lock) arm(ctx context.Context) {
	if !l.Record.Plan().Holds {
		l.vars = l.variables()
	}
	l.vars["hold_ends"] = l.Record.Plan().EndsWith(l.Record.Phase())
	l.vars["hold_obeys_freeze"] = l.Record.Plan().Freeze.Obeys
	l.Session.Remote.Prepend(holdPrelude(l.vars))
	if l.stop == nil {
		l.keep(ctx)
	}
}

func (l *lock) variables() shell.Vars {
	p, who := l.Record.Plan(), host.Hold{Run: l.ID, Since: time.Now().UTC().Truncate(time.Second), Process: process.Name()}
	if p.Source != nil {
		who.Deployer = p.Source.Deployer
	}
	if p.Nested {
		who = *p.Host.Hold
	}
	after := p.Host.LastHold.Run + " "
	if !p.Lock.TakesOver { // one that has renewed its hold since the probe is alive after all
		after += p.Host.LastHold.Until + "."
	}
	return shell.Vars{
		"hold_id": who.Run, "hold_who": who.Line(), "hold_after": after,
		"hold_lease": int(lease.Seconds()), "hold_reboot": int(p.Limits.Reboot.Seconds()),
	}
}

// holdPrelude defines the functions of hold.sh, and keeps their text for the runs that a script starts.
func holdPrelude(vars shell.Vars) string {
	return shell.Assign(shell.Vars{"hold_script": hostScripts.Program("hold.sh", vars).String()}) + "eval \"$hold_script\"\n"
}

func (l *lock) call(ctx context.Context, doing, function string) error {
	return l.Session.Run(ctx, remote.Script{Doing: doing, Text: function + "\n", Timeout: lease})
}

// keep renews the hold until [lock.release], also after an interrupt: the cleanup needs it.
func (l *lock) keep(ctx context.Context) {
	ctx, l.stop = context.WithCancel(context.WithoutCancel(ctx))
	runner := l.Session.Remote
	l.renewing.Go(func() {
		for tick := time.Tick(lease / 4); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			if !l.Follows.Load() && runner.Alive() { // the next script that writes finds out what a failure has cost
				_ = runner.Run(ctx, remote.Script{Doing: "renewing the lock", Text: "renew_hold\n", Timeout: lease / 2, Beside: true})
			}
		}
	})
}

// stillOurs asks whether a deploy that has not ended well still has its host. Without an answer it has.
func (l *lock) stillOurs(ctx context.Context) bool {
	// A hold runs out while the connection is lost, and an undo on the deployer checks none.
	asks := l.Session.Alive() || l.Record.Steps().Cleanup() == record.Revert
	if !l.Record.Plan().Holds || l.Record.End().Verdict.Good() || !asks ||
		!profile.Taken(l.Session.Retry(ctx, func() error { return l.call(ctx, "checking the lock", "hold") })) {
		return true
	}
	now, failure := l.Look(ctx)
	return l.Record.Add(record.Ousted{Host: now, Failure: failure})
}

// release frees the host. One whose state nobody knows may still activate or reboot, so that hold ends by itself.
func (l *lock) release(ctx context.Context) {
	if l.stop == nil {
		return
	}
	l.stop()
	l.renewing.Wait()
	v := l.Record.End().Verdict
	released := v.Good() && l.vars["hold_ends"] == true
	ours := (l.Record.Plan().Holds || l.unanswered) && !l.Record.Plan().Nested
	if released || !ours || v == verdict.Unknown || !l.Session.Alive() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseLimit)
	defer cancel()
	_ = l.call(ctx, "releasing the host", "release_hold")
}
