package record

import (
	"cmp"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// This file has what a result says about the verb rollback: as the advice after a failure, and when a rollback itself fails.

// HistoryRead is a reading of a failed host with its generations and their history. It changes no verdict.
type HistoryRead struct{ Host host.Host }

// assess keeps the verdict. But if the host has rebooted unnoticed, as it can while a profile fails, the result must say what it runs now.
func (e HistoryRead) assess(r *Record) (f finding) {
	if e.Host.BootID != r.Last().BootID && !r.plan.Node.NoSystem {
		f.seen = &e.Host
		f.note("the host rebooted during the deploy")
	}
	return f
}

// Overlapping has the starts of other rollbacks that were at work on any of the run's hosts.
type Overlapping []time.Time

func (e Overlapping) update(k *job.Known)  { k.OtherRollbacks = e }
func (Overlapping) assess(*Record) finding { return finding{} }

// Kept returns the purpose of the [host.ChangeKeeps] line that the host's history needs now; empty if it needs none.
func (r Outcome) Kept() host.ChangePurpose {
	switch p, v := r.plan, r.End().Verdict; {
	case !p.Goal.ChangesHosts():
	case v.Good() && p.Rollbacks.KeepsRestored():
		return host.ForRollback
	case v == verdict.WentBack && p.Policy.BlamesNewSystem && !p.Node.NoSystem && p.Host.BaseOf(p.Host.Running) == p.ToBoot():
		return host.ForFailure
	}
	return ""
}

// SettledLockOut returns the id of a deploy that the rollback timer has undone, if this one has succeeded since without an
// activation, which would have removed its record. Otherwise it is empty.
func (r Outcome) SettledLockOut() string {
	p, now := r.plan, r.Last()
	deployed := r.End().Verdict.Good() && p.Goal.ChangesHosts() && p.Policy.BringsSystem && !happened[Activated](r.Record)
	if back := now.LastRollback(); back != nil && deployed && !verdict.Unproven(now) {
		return back.ID
	}
	return ""
}

// inRollback judges a step that has failed after the activation of a rollback. The boot entry has been made by then.
func (e Stepped) inRollback(r *Record) finding {
	f := ends(verdict.AfterFailed, e.Why())
	if r.plan.Reboot.IsDue() && !r.plan.Trial.On {
		f.end.Verdict = verdict.Degraded // as after any reboot
	}
	return f.because(cause.StepAfterRollback)
}

// rescues are the causes of an automatic rollback whose advice is to edit the system.
var rescues = []cause.Kind{cause.RescuedFromEmergency, cause.RescuedFromIsolation, cause.RescuedFromHang, cause.ActivationSentBack}

// obstacle is what a retry would fail on again; 0 if nothing shows that. A rollback keeps only the causes whose remedy needs no edit.
func (r Outcome) obstacle(d verdict.Decision) cause.Kind {
	found := diagnosis.Obstacle(d)
	if found == cause.LoaderNotInstalled || found == cause.NoSystemBus {
		return found
	}
	return cmp.Or(r.targetFailure(d.Verdict), found)
}

// targetFailure is the cause of a rollback whose target has failed; 0 for other failures. The usual advice, to fix the system,
// is of no use for an old generation.
func (r Outcome) targetFailure(v verdict.Verdict) cause.Kind {
	switchFailed := v == verdict.ActivationFailed || v == verdict.Partial
	switch {
	case r.plan.Rollback == nil:
	case v == verdict.Unfinalized && lastOrZero[Finalized](r.Record).Switch.Messages.LoaderFailed:
		return cause.TargetLoaderFailed
	case switchFailed && happened[Activated](r.Record) && r.Phase() != job.Specialise:
		return cause.TargetSwitchFailed
	}
	return 0
}

// BlamesTheSystem reports whether the deploy has brought a new system and seen it fail, so that later rollbacks should skip it.
func (r Outcome) BlamesTheSystem() bool {
	p, end := r.plan, r.End()
	if step, ok := r.failure().(Stepped); ok && (step.Failure.Interrupted || step.Yielded) {
		return false
	}
	failed := end.Verdict.Is(verdict.Damaged) || end.Verdict == verdict.AfterFailed
	hasOtherCause := end.Cause.Kind == cause.Halted || r.Profiles().endedBehindTheSystem()
	isNew := p.Policy.BlamesNewSystem && p.Host.BaseOf(p.Host.Running) != p.ToBoot()
	return failed && isNew && !hasOtherCause
}

// rollbackKind is what a rollback would undo after a failed deploy.
type rollbackKind int

const (
	undoNothing rollbackKind = iota
	undoSecrets
	undoProfile
	undoSystem
)

func (r Outcome) toUndo() rollbackKind {
	p, last := r.plan, r.Last()
	_, stepFailed := r.failure().(Stepped)
	resumed, failedAgain := r.failedAgain()
	switch {
	case failedAgain && resumed.Profile == nil:
		return undoSystem
	case failedAgain && !p.SystemDue:
		return undoProfile
	case !r.seenAfter() || r.End().Verdict.Good() || r.End().Verdict == verdict.Unknown:
		return undoNothing
	case stepFailed && !p.Policy.MayBeUndone: // an even older system would meet the same step
		return undoNothing
	case !p.Policy.MayBeUndone && r.End().Verdict == verdict.TimedOut: // its target may only be slow
		return undoNothing
	case last.HasOldSecrets() && last.BaseOf(last.Running) == last.Profile && p.Policy.KeepsOldSecrets && !happened[SecretsRestored](r.Record):
		return undoSecrets
	case len(r.Profiles().returnable()) > 0 && !p.SystemDue:
		return undoProfile
	case p.Goal == job.GoalSecrets || (!p.SystemDue && len(p.Targets) > 0):
		return undoNothing
	case last.Running != verdict.StartingPoint(p.Host, p.ToRun()), p.SystemDue && last.Running != p.Assessment.LastGood && last.Running == p.ToRun():
		return undoSystem
	case verdict.Unproven(last) && last.Running != p.ToRun() && happened[Activated](r.Record) && r.End().Verdict.Row().HostChanged != verdict.No:
		return undoSystem // the activation has stopped before it moved /run/current-system
	}
	return undoNothing
}

// MayAdviseRollback reports whether the deploy has failed in a way that a rollback can undo.
func (r Outcome) MayAdviseRollback() bool { return r.toUndo() != undoNothing }

// adviseRollback tells the advice where a rollback would go now. After a failed rollback, that is further back than its target.
func (r Outcome) adviseRollback(c *advice.Case) {
	p := r.plan
	switch {
	case p.Rollback.UndoesRun(): // repeating it has the same target, without --to
		c.Chosen, c.Selector = 0, p.UndoSelector()
	case p.Rollback.ToCommit(): // so does this
		c.Chosen, c.Selector = 0, p.Node.PartialSelector()
		c.Commit = &advice.Commit{Earlier: p.Rollback.EarlierCommit(), IsFrozen: p.Host.Freeze != nil, HasNewerSecrets: p.Rollbacks.MayHaveNewerSecrets()}
		if commit := p.Rollback.Commit; commit.InCheckout && p.Source.MapAt != nil {
			c.Commit.Map = p.Source.MapAt(commit.Hash)
		}
	case p.Rollback.MaySpare(p.Node.Name) && !p.Node.NoSystem && len(p.Targets) > 0: // no name selects both the system and a profile
		c.Chosen, c.Selector = 0, ""
		c.Call.Retries = true
	case p.Rollback.MaySpare(p.Node.Name) && c.Chosen == 0: // naming the node would roll it back in any case
		c.Call.Retries = true
	}
	c.Secrets = r.Secrets().changedAlone()
	read, _ := last[HistoryRead](r.Record)
	switch r.toUndo() {
	case undoSecrets:
		c.OldSecrets, c.Left = true, true
		c.Back = r.rollbackTarget().Generation
	case undoProfile:
		if resumed, ok := r.failedAgain(); ok {
			c.Profile = resumed.Name()
		} else {
			c.Profile = r.Profiles().returnable()[0].Name
		}
		c.Back = r.nextTarget(verdict.ProfileHistory(read.Host.ProfileNamed(c.Profile)), p.Target(c.Profile).Wanted).Generation
	case undoSystem:
		c.Offer(r.rollbackTarget())
		c.Losses = lastOrZero[Downgrades](r.Record).Losses
	}
	if f := r.ownFailure(); f != nil {
		c.FailedStep = f.Step
	}
}

// checkFailed reports whether a step that only checks has failed by itself after the activation.
func (r Outcome) checkFailed() bool {
	e, _ := last[Stepped](r.Record)
	step, _ := r.job.Step(e.Name)
	return e.Failure != nil && e.Part == steps.After && !step.Acts() && !e.Failure.Interrupted && !e.Yielded
}

// nextTarget is where a rollback would go after a deploy or rollback that has tried this system or package.
func (r Outcome) nextTarget(history verdict.History, tried string) verdict.Destination {
	if !r.plan.Policy.MayBeUndone {
		return history.Before(tried)
	}
	return history.Rollback
}

// rollbackTarget is that for the NixOS system. A rollback that its retry can finish is offered the system before its own target.
func (r Outcome) rollbackTarget() verdict.Rollback {
	switch a := r.assessment(); {
	case a.History == nil:
		return verdict.Rollback{}
	case !r.plan.Policy.MayBeUndone:
		return verdict.RollbackTo(r.leftHost(), r.nextTarget(*a.History, r.plan.ToBoot()))
	default:
		return a.Rollback
	}
}
