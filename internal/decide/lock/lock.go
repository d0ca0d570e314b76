// Package lock decides what a job does about other deploys on its host: whom it waits for, whose lock it takes over, and which of
// the guards and switches that they have left it clears away. It is pure. A new reason to wait goes in [Input.wait].
package lock

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Tenure is what a job knows about its right to the host, beside the probe.
type Tenure struct {
	// Orphaned says that the probe shows the lock of a process of this user and machine that had ended before the probe began.
	Orphaned bool
	// Nested says that the lock belongs to the deploy-ssh that has started this one, in a step. This run then works under
	// that lock, and leaves it in place.
	Nested bool
	// Preceded says that another deploy has taken the host since the probe, and Holds that this one has.
	Preceded, Holds bool
	// PassedFreeze says that a host without a lock was not frozen right before the deploy's first change.
	PassedFreeze bool
}

// Input is what the rules need to know about the job and the host.
type Input struct {
	Tenure
	Job  Job
	Host Host
}

// Job is what the rest of the plan has decided.
type Job struct {
	// ChangesHost is false for a job that needs no lock, and CanLock for one that can't have it, as without root.
	ChangesHost, CanLock bool
	ForcesUnlock         bool
	// End is the refusal or the result that leaves the host alone; nil if the job goes on.
	End *verdict.Decision
	// StartsSystem says that the host is to run the new system in the end, and SystemDue that it has to change for that.
	StartsSystem, SystemDue bool
	HasSteps                bool
	// ActsEarly says that a step or a profile comes before the switch. Switches says that the job activates a system, and
	// RestartsForSecrets that it restarts services with new secrets. Both of these end with a test login.
	ActsEarly, Switches, RestartsForSecrets bool
	// Patience is how long the job waits for another deploy. SwitchLimit is how long an activation may run; 0 means no limit.
	Patience, SwitchLimit time.Duration
}

// Host is what the probe shows of other deploys.
type Host struct {
	Lock   *host.Hold
	Guards []host.Guard
	// RotationGuards are the ids of the guards that would return to the running system, and so only restore its secrets.
	RotationGuards []string
	// Activation is one of ours that is still running, or nil.
	Activation *host.Run
	// IsSwitching says that any switch is under way. HasOwnSwitch says that it is ours, or that one of ours has left jobs.
	IsSwitching, HasOwnSwitch bool
}

// Plan is what a job does about other deploys.
type Plan struct {
	// TakesOver says that the job takes the host from a deploy that holds its lock.
	TakesOver bool
	// BesideAnother says that another deploy, or an activation that it has left behind, was still at work when this job last
	// probed the host, and that this job has not replaced it.
	BesideAnother bool
	// BehindOwnSwitch says that the job must activate a system while an earlier activation of deploy-ssh is in the way, and
	// StopsSwitch that it stops that one, as rollback --force-unlock does.
	BehindOwnSwitch, StopsSwitch bool
	// AbandonedGuards must be gone before the job reads its checks, because they could still change what it has found. It settles
	// those that wait, and waits for those that act; --force-unlock stops both.
	AbandonedGuards []host.Guard
	// Wait is what the job waits for before it decides again; nil for nothing.
	Wait *Wait
}

// Wait is a wait for somebody else.
type Wait struct {
	// For names them.
	For   string
	Limit time.Duration
}

// Decide makes the plan.
func Decide(in Input) Plan {
	return Plan{
		TakesOver:       in.takesOver(),
		BesideAnother:   in.Nested || (!in.Holds && (in.isLockedOut() || in.Host.IsSwitching)),
		BehindOwnSwitch: in.isBehindOwnSwitch(),
		StopsSwitch:     in.stopsSwitch(),
		AbandonedGuards: in.abandonedGuards(),
		Wait:            in.wait(),
	}
}

func (in Input) takesOver() bool {
	return in.Host.Lock != nil && !in.Nested && (in.Orphaned || in.Job.ForcesUnlock)
}

// isLockedOut reports whether the host has a lock that this job leaves in place.
func (in Input) isLockedOut() bool { return in.Host.Lock != nil && !in.takesOver() }

func (in Input) isBehindOwnSwitch() bool {
	return in.Job.StartsSystem && !in.Nested && in.Host.HasOwnSwitch
}

func (in Input) stopsSwitch() bool {
	return in.Job.ForcesUnlock && in.Job.SystemDue && in.isBehindOwnSwitch()
}

func (in Input) abandonedGuards() []host.Guard {
	haveLiveDeploy := in.Holds || in.Nested || (in.isLockedOut() && !in.Host.Lock.IsGuard())
	if haveLiveDeploy || !in.Job.CanLock {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(in.Host.Guards), in.leavesAlone)
}

// leavesAlone reports whether the job can begin beside a dead deploy's guard.
func (in Input) leavesAlone(guard host.Guard) bool {
	switch {
	case guard.OfSystem && in.Job.ForcesUnlock: // it goes with its switch
		return true
	case guard.Acts:
		return false
	case in.Job.End != nil && !in.Job.End.Verdict.Good():
		return true
	}
	return guard.OfSystem && in.beginsWithLogin(guard)
}

// beginsWithLogin reports whether the job's own switch or restarts will settle a guard before any step or profile acts. Until
// then that guard keeps the system to which the host would return.
func (in Input) beginsWithLogin(guard host.Guard) bool {
	finishesRotation := in.Job.RestartsForSecrets && slices.Contains(in.Host.RotationGuards, guard.ID)
	return !in.Job.ActsEarly && (in.Job.Switches || finishesRotation)
}

const (
	// guardWait is the least wait for another deploy's guard, whose undo may be the restore of a database.
	guardWait = 15 * time.Minute
	// activationWait is the longest wait for an activation.
	activationWait = 10 * time.Minute
)

func (in Input) wait() *Wait {
	job, lock := in.Job, in.Host.Lock
	// Which steps are due depends on what the host runs afterwards, and a dump must not be that of a half-migrated database.
	stepsMustWait := job.HasSteps && job.End == nil && !in.stopsSwitch()
	switch run := in.Host.Activation; {
	case in.Holds || !job.ChangesHost:
		return nil
	case in.Preceded:
		return &Wait{"another deploy", job.Patience}
	case isFinal(job.End):
		return nil
	case in.isLockedOut() && lock.IsGuard():
		return &Wait{lock.String(), max(job.Patience, guardWait)}
	case in.isLockedOut() && !in.Nested:
		return &Wait{lock.String(), job.Patience}
	case run != nil && stepsMustWait: // that of a killed deploy, or of a program that takes no lock
		return &Wait{"run " + run.ID + ", which activates " + run.System, min(activationWait, cmp.Or(job.SwitchLimit, activationWait))}
	case len(in.abandonedGuards()) > 0:
		return &Wait{"the guard of an earlier deploy", max(job.Patience, guardWait)}
	}
	return nil
}

// isFinal reports whether no wait would change a refusal. On a frozen host, the guard of a dead deploy must be left alone too.
func isFinal(end *verdict.Decision) bool {
	return end != nil && (end.Verdict == verdict.Unusable || end.Verdict == verdict.Stale || end.Cause.Kind == cause.Frozen)
}
