package deploy

import (
	"context"
	_ "embed"
	"slices"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/process"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

//go:embed hold.sh
var holdFunctions string

const (
	// lease is how long a hold lasts without a renewal: longer than a host lets the command of a dead deployer run, and
	// shorter than the next deploy waits, both by default.
	lease = 45 * time.Second
	// releaseLimit bounds the release, without which a hold ends by itself.
	releaseLimit = 10 * time.Second
)

// holding is a deploy's side of its hold.
type holding struct {
	vars     shell.Vars // those of hold.sh; nil before the first phase that needs the hold
	stop     context.CancelFunc
	renewing conc.WaitGroup
	// unanswered says that the request for the lock failed in a way that may still have taken it.
	unanswered bool
}

// awaitHost waits for another deploy, and makes the plan anew.
func (w *Worker) awaitHost(ctx context.Context) {
	w.supply.await()
	began, awaited, pause := time.Now(), "", time.Duration(0)
	defer func() { w.entry.waited += time.Since(began) }()
	for what, limit := w.Plan().Awaited(); what != ""; what, limit = w.Plan().Awaited() {
		if w.entry.waited+time.Since(began) > limit {
			w.Add(record.Waited{Time: limit, For: what, InVain: true})
			return
		}
		if !w.Plan().Preceded && what != awaited {
			awaited = what
			w.Log.Line(report.Wait, "waiting for "+what)
		}
		select {
		case <-ctx.Done():
			w.Add(record.Failed{Failure: w.Fail(ctx, ctx.Err())})
			return
		case <-time.After(pause):
		}
		pause = max(w.job.Limits.LockInterval, 100*time.Millisecond)
		h, failure := w.Session.Probe(ctx, w.reading())
		if failure != nil && w.Plan().Host.Hold != nil && slices.Contains([]cause.Class{cause.NoContact, cause.KeyRefused, cause.OtherMachine}, failure.Class) {
			continue // the holder may reboot it, through an initrd or into a new machine id
		}
		if known := w.Plan().Known; failure == nil && !known.Preceded && h.Hold == nil {
			known.Host = *h
			if still, _ := job.Decide(w.job, known).Awaited(); still == what {
				continue // the record would keep each of hundreds of readings
			}
		}
		if w.probed(ctx, h, failure); w.End() != nil {
			return
		}
	}
	if awaited != "" {
		w.Add(record.Waited{Time: time.Since(began).Round(time.Second), For: awaited})
	}
	w.entry.overtaken = false
	clear(w.steps.seen)
	w.steps.tell()
	if refusal, _ := w.Session.Claim(w.Plan().Host.MachineID); w.Add(record.Claimed{Refusal: refusal}) { // the first probe has had the notes
		w.Add(record.Admitted{})
	}
}

// holdFor takes a phase, with the hold if it needs that.
func (w *Worker) holdFor(ctx context.Context, phase job.Phase, act func()) {
	switch p := w.Plan(); {
	case !p.NeedsHold(phase) || ctx.Err() != nil:
		act()
	case !p.Holds && p.HoldsByActivation(phase):
		w.arm(ctx)
		if act(); !w.Plan().Preceded {
			w.Add(record.Held{})
		}
	case w.takeHold(ctx):
		act()
	}
}

// takeHold takes the lock on the host, and reports whether the deploy has it.
func (w *Worker) takeHold(ctx context.Context) bool {
	if !w.Plan().CanHold() {
		return true
	}
	if w.arm(ctx); w.Plan().Holds {
		return true
	}
	err := w.Session.Retry(ctx, func() error { return w.callHold(ctx, "locking the host", "hold") })
	switch {
	case profile.Taken(err):
		w.Add(record.Preceded{})
	case err != nil:
		w.hold.unanswered = true
		w.Add(record.Failed{Failure: w.Fail(ctx, err)})
	default:
		w.Add(record.Held{})
	}
	return err == nil
}

// arm has each later script that writes take or check the hold, and keeps that alive.
func (w *Worker) arm(ctx context.Context) {
	if !w.Plan().Holds {
		w.hold.vars = w.holdVars()
	}
	w.hold.vars["hold_ends"] = w.Plan().EndsWith(w.Phase())
	w.Session.Remote.Prepend(holdPrelude(w.hold.vars))
	if w.hold.stop == nil {
		w.keepHold(ctx)
	}
}

func (w *Worker) holdVars() shell.Vars {
	p, who := w.Plan(), host.Hold{Run: w.ID, Since: time.Now().UTC().Truncate(time.Second), Process: process.Name()}
	if p.Source != nil {
		who.Deployer = p.Source.Deployer
	}
	if p.Nested {
		who = *p.Host.Hold
	}
	after := p.Host.LastHold.Run + " "
	if !p.TakesOver() { // one that has renewed its hold since the probe is alive after all
		after += p.Host.LastHold.Until + "."
	}
	return shell.Vars{
		"hold_id": who.Run, "hold_who": who.Line(), "hold_after": after,
		"hold_lease": int(lease.Seconds()), "hold_reboot": int(p.Limits.Reboot.Seconds()),
	}
}

// holdPrelude defines the functions of hold.sh, and keeps their text for the runs that a script starts.
func holdPrelude(vars shell.Vars) string {
	return shell.Assign(shell.Vars{"hold_script": shell.Assign(vars) + probe.HoldFunctions + shell.WithoutComments(holdFunctions)}) + "eval \"$hold_script\"\n"
}

func (w *Worker) callHold(ctx context.Context, doing, function string) error {
	return w.Session.Run(ctx, remote.Script{Doing: doing, Text: function + "\n", Timeout: lease})
}

// keepHold renews the hold until [Worker.releaseHold], also after an interrupt: the cleanup needs it.
func (w *Worker) keepHold(ctx context.Context) {
	ctx, w.hold.stop = context.WithCancel(context.WithoutCancel(ctx))
	runner := w.Session.Remote
	w.hold.renewing.Go(func() {
		for tick := time.Tick(lease / 4); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
			}
			if !w.Follows.Load() && runner.Alive() { // the next script that writes finds out what a failure has cost
				_ = runner.Run(ctx, remote.Script{Doing: "renewing the lock", Text: "renew_hold\n", Timeout: lease / 2, Beside: true})
			}
		}
	})
}

// stillHolds asks whether a deploy that has not ended well still has its host. Without an answer it has.
func (w *Worker) stillHolds(ctx context.Context) bool {
	// A hold runs out while the connection is lost, and an undo on the deployer checks none.
	asks := w.Session.Alive() || w.StepsCleanup() == record.Revert
	if !w.Plan().Holds || w.End().Verdict.Good() || !asks ||
		!profile.Taken(w.Session.Retry(ctx, func() error { return w.callHold(ctx, "checking the lock", "hold") })) {
		return true
	}
	now, failure := w.Look(ctx)
	return w.Add(record.Ousted{Host: now, Failure: failure})
}

// releaseHold frees the host. One whose state nobody knows may still activate or reboot, so that hold ends by itself.
func (w *Worker) releaseHold(ctx context.Context) {
	if w.hold.stop == nil {
		return
	}
	w.hold.stop()
	w.hold.renewing.Wait()
	v := w.End().Verdict
	released := v.Good() && w.hold.vars["hold_ends"] == true
	ours := (w.Plan().Holds || w.hold.unanswered) && !w.Plan().Nested
	if released || !ours || v == verdict.Unknown || !w.Session.Alive() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseLimit)
	defer cancel()
	_ = w.callHold(ctx, "releasing the host", "release_hold")
}
