// Package deploy does the job of one node. [Worker.Deploy] shows a whole deploy.
//
// Package job decides which phases a host needs. A phase only acts and adds events to the record, and package record judges them.
package deploy

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Gates let the scheduler keep a deploy in step with those of other nodes.
type Gates interface {
	// Before waits until the phase may begin. If a stop rule forbids it, that rule is returned.
	Before(job.Phase) (stop string)
	// After waits until the deploy may go on from a phase. It must call [Worker.Publish], which it can do in list order.
	After(job.Phase)
}

// Deploy takes the host through all phases that it needs, cleans up, and returns the result.
//
// Each call of take runs its phase only if that is the next one in the plan. The plan changes as the host answers: a new probe can
// show another deploy to wait for, or a system that the garbage collector has deleted. The loop then comes round to that phase.
func (w *Worker) Deploy(ctx context.Context, gates Gates) report.Result {
	take := func(phase job.Phase, act func(context.Context)) { w.take(ctx, gates, phase, act) }
	offerToStopSwitch := sync.OnceFunc(w.offerToStopSwitch)
	for {
		known := w.Record.Len()

		// Outside a lockstep these two are already done, by [Worker.Ahead], and often the copy is, too.
		take(job.Connect, w.connect)
		take(job.Probe, w.probe)
		offerToStopSwitch()
		take(job.Wait, w.awaitOtherDeploy)
		w.contain(func() { w.endStops(ctx, w.Record.Moves().StopsToEndFirst()) })
		take(job.Checks, w.checkRequirements)
		take(job.Copy, w.supply.copy)
		take(job.Build, w.supply.build)
		take(job.DryActivate, w.system.DryActivate)
		w.warnOfDangers(ctx)
		w.recheckAfterCopies(ctx, gates)
		w.contain(func() { w.clearLateFailures(ctx) })

		// From here on the deploy has the host's lock. A failure can roll it back, see rollBack.
		take(job.OldTrial, w.system.ClearOldTrial)
		take(job.Secrets, w.secrets.place)
		take(job.Before, w.steps.take)
		w.recheckDangers(ctx)
		take(job.FirstProfiles, w.profiles.Activate)
		take(job.Switch, w.switchSystem) // with the test login and the check of the units
		take(job.Restart, w.restartUnits)
		take(job.Profiles, w.profiles.Activate)
		w.contain(func() { w.reviveUnits(ctx) })
		w.contain(func() { w.startStranded(ctx) })
		take(job.After, w.steps.take)
		take(job.Review, w.steps.review)

		// The boot entry comes last, so that until now a reboot starts the old system. With a trial boot, it comes after the reboot too.
		take(job.Finalize, w.system.MakeBootEntry)
		take(job.Reboot, w.system.Reboot)
		take(job.Specialise, w.system.Specialise)
		take(job.LateProfiles, w.profiles.Activate)
		take(job.AfterReboot, w.steps.take)
		take(job.LateReview, w.steps.review)
		take(job.LateFinalize, w.system.MakeBootEntry)

		// A rollback has its boot entry by now, so that no step can keep the host on the bad system.
		w.failIfStarved()
		take(job.AfterRollback, w.steps.take)
		take(job.RollbackReview, w.steps.review)
		take(job.Tidy, w.system.RemoveGenerations)

		w.recheckUpToDate(ctx, gates)
		if w.Next() != job.Done && w.Record.Len() == known {
			w.Record.Add(record.Panicked("nothing takes the phase " + w.Next().Name))
		}
		if w.Next() == job.Done {
			return w.Finish(ctx)
		}
	}
}

// Finish cleans up after the phases, however they have ended, and returns the result.
func (w *Worker) Finish(ctx context.Context) report.Result {
	abandoned := w.supply.abandon()
	w.contain(func() { w.cleanUp(ctx) })
	w.contain(func() { w.supply.releaseRoots(ctx) })
	w.contain(func() { w.lock.release(ctx) })
	w.Record.Add(abandoned)
	w.reader = nil // a large fleet would otherwise keep them all until the run ends
	return w.judge(w.tools.Call)
}

// cleanUp ends what the deploy has begun with secrets and steps. An interrupt doesn't stop it: each part has a time limit of its own.
func (w *Worker) cleanUp(ctx context.Context) {
	patient := context.WithoutCancel(ctx)
	w.Record.Add(record.Over{})
	if ctx.Err() != nil { // the guard needs no deployer, so whoever has pressed Ctrl-C needn't wait for it
		w.Session.ExpectOutage(0, nil)
	}
	if !w.Record.Answered() || !w.lock.stillOurs(patient) {
		return
	}
	if err := w.Guard.Settle(patient); !errors.Is(err, profile.ErrCutOff) { // the record has what it has done
		w.Note("after the steps", err)
	}
	if w.RebootNoticed {
		w.lookLast(patient)
	}
	w.secrets.cleanUp(patient) // first, because a host that returns to its pool needs those of its system
	w.restartStaleAfterRollback(patient)
	if w.system != nil {
		w.system.Accept(patient) // a rollback that works only since those restarts
	}
	if w.Record.Outcome().RolledBackALockOut() {
		w.Record.Add(record.LoggedIn{After: "the rollback", Failure: w.Login(patient)})
	}
	if w.system != nil {
		w.keepUpgrade(ctx)
		w.system.RecordFailure(patient)
	}
	if w.Record.Outcome().PhasesWentWell() {
		w.profiles.Accept(patient)
	}
	w.steps.cleanUp(patient)
	w.endStops(patient, w.Record.Moves().StopsToEndLast())
	w.loginAfterUndos(patient)
	w.checkLostGuests(ctx)
	w.recordLostGuests(patient)
	if w.Record.End().Verdict.Good() && ctx.Err() == nil {
		w.checkHealth(ctx)
		w.updateRecords(ctx)
		w.forgetEarlierUndos(ctx)
	}
	w.Record.Add(record.Needs{})
	if w.Session.Reconnects() > 0 {
		w.lookLast(patient)
	}
	w.rereadStale(ctx)
	w.recheckAccounts(ctx)
	w.noteRollbacks(patient)
	w.checkStranded(patient)
	w.diagnose(ctx)
	w.readHistory(ctx)
	w.findDowngrades(patient)
	w.recordMoves(patient)
	w.recordOutcome(patient)
}

// lookLast reads a host that may have rebooted since its phases succeeded.
func (w *Worker) lookLast(ctx context.Context) {
	if w.Record.Outcome().PhasesWentWell() {
		now, failure := w.Look(ctx)
		w.Record.Add(record.LookedLast{Host: now, Failure: failure})
	}
}

func (w *Worker) checkRequirements(ctx context.Context) {
	w.supply.await()
	w.findDueBackups(ctx)
	w.steps.checkRequirements(ctx)
}

func (w *Worker) switchSystem(ctx context.Context) {
	w.system.KeepsUpgrade = w.guardMayKeepUpgrade(ctx)
	w.system.Switch(ctx)
}

func (w *Worker) restartUnits(ctx context.Context) {
	decidesActivation := len(w.Record.System().SecondStarts()) > 0
	began := time.Now()
	w.secrets.Restart(ctx)
	w.system.CheckRestarts(ctx, began)
	if decidesActivation {
		w.system.Accept(ctx)
	}
	w.steps.forgetChecks() // they have seen the host with its old secrets
}
