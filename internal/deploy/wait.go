package deploy

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// awaitOtherDeploy waits for another deploy or clears its guard, and then makes a new plan.
func (w *Worker) awaitOtherDeploy(ctx context.Context) {
	w.supply.await()
	began, awaited, pause := time.Now(), "", time.Duration(0)
	defer func() { w.entry.waited += time.Since(began) }()
	loginWorks := true
	for w.Record.Plan().Lock.Wait != nil {
		what, limit := w.Record.Plan().Lock.Wait.For, w.Record.Plan().Lock.Wait.Limit
		if w.entry.waited+time.Since(began) > limit {
			w.Record.Add(record.Waited{Time: limit, For: what, InVain: true})
			return
		}
		if !w.Record.Plan().Preceded && what != awaited {
			awaited = what
			w.Log.Line(report.Wait, "waiting for "+what)
		}
		if guards := w.Record.Plan().Lock.AbandonedGuards; len(guards) > 0 && loginWorks {
			loginWorks, _ = w.guard.ClearAbandoned(ctx, guards) // the next probe shows what that has achieved
		}
		if !wait.For(ctx, pause) {
			w.Record.Add(record.Failed{Failure: w.Fail(ctx, ctx.Err())})
			return
		}
		pause = max(w.job.Limits.LockInterval, 100*time.Millisecond)
		h, failure := w.readHost(ctx)
		if failure == nil && w.retarget(*h) {
			h, failure = w.readHost(ctx)
		}
		if failure != nil && w.Record.Plan().Host.Hold != nil && slices.Contains([]cause.Class{cause.NoContact, cause.KeyRefused, cause.OtherMachine}, failure.Class) {
			continue // the holder may reboot it, through an initrd or into a new machine id
		}
		if known := w.Record.Plan().Known; failure == nil && !known.Preceded && h.Hold == nil {
			known.Host = *h
			still := job.Decide(w.job, known).Lock.Wait
			if still != nil && still.For == what && slices.Equal(h.Guards, w.Record.Plan().Host.Guards) {
				continue // the record would keep each of hundreds of readings
			}
		}
		if w.probed(ctx, h, failure); w.Record.End() != nil {
			return
		}
	}
	if awaited != "" {
		w.Record.Add(record.Waited{Time: time.Since(began).Round(time.Second), For: awaited})
	}
	w.entry.overtaken = false
	clear(w.steps.seen)
	w.steps.tell()
	if refusal, _ := w.Session.Claim(w.Record.Plan().Host.MachineID); w.Record.Add(record.Claimed{Refusal: refusal}) { // the first probe has had the notes
		w.Record.Add(record.Admitted{})
	}
}

// forgetEarlierUndos ends the record of what an earlier deploy's guard has undone, unless an activation has done so.
func (w *Worker) forgetEarlierUndos(ctx context.Context) {
	p, rescue := w.Record.Plan(), w.Record.Last().Rescue
	leavesSteps := len(p.Host.OpenSteps) > 0 && !p.FinishesSteps()
	if rescue.HasUndos() && p.CanHold() && p.Goal.ChangesHosts() && !leavesSteps {
		w.guard.ForgetUndos(ctx, rescue.Run)
	}
}
