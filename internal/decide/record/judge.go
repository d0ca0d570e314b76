package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Judge makes the result of a record that has an end. It is the only maker of results, and what they say about the host
// comes from its last reading. call is for the commands that the result suggests.
func Judge(r *Record, call advice.Call) report.Result {
	p, now, d := r.plan, r.Last(), *r.End()
	result := report.Result{Node: p.Node.Name, Toplevel: r.job.Node.Toplevel.String(), Combined: p.Node.Combined, Notes: r.Notes().Add(r.System().harmless()...), Steps: r.Steps().Taken(), Profiles: r.Profiles().results()}
	for _, e := range r.entries {
		if e.alarm != nil {
			d.Reason = message.Join("\n", e.alarm, d.Reason)
		}
		switch e := e.event.(type) {
		case Ended:
			result.Seconds += e.Seconds
		case Pruned:
			result.RemovedGenerations, _ = e.split()
		}
	}
	if only := p.Node.SelectedParts(); len(only) < len(p.Node.Parts()) {
		result.Only = only
	}
	result.Notes = append(result.Notes, r.System().rebootNotes()...).Add(r.Outcome().trialNote()...)
	diagnosed, _ := last[Diagnosed](r)
	d.Cause = r.Outcome().Cause()
	if unwell, ok := last[Unwell](r); ok && d.Verdict.Good() {
		d = verdict.Decision{Verdict: verdict.AfterFailed, Reason: message.Text(unwell), Cause: cause.Cause{Kind: cause.Unwell}}
	}
	if failure := r.Stranded().Failure(); failure != nil { // it explains a failed health check, too
		d = *failure
	}
	result.Notes = result.Notes.Add(r.Stranded().acceptedNote())
	if d.Verdict == verdict.Locked {
		d.Reason = message.Of(d.Reason, prefixed("\n", now.SwitchJobsNote()))
	}

	c := advice.Case{Decision: d, Node: p.Node.Name, Call: call, Root: p.Host.UID == 0, Chosen: p.Destination.Generation, Candidates: p.Rollbacks.Candidates()}
	if p.Rollback == nil {
		c.Selector = p.Node.PartialSelector()
	} else if len(p.Targets) == 1 {
		c.Chosen, c.Selector = p.Targets[0].Chosen, c.Node+"."+p.Targets[0].Name
	}
	c.Accepted = p.Node.Deploy.Accepted()
	c.FreezeReason = r.Outcome().freezeToOffer()
	c.Edited = r.Outcome().editedUnits()
	c.FailedDowngrades = r.Outcome().lastingDowngrades()
	// A service whose reload has failed still runs with its old settings, as a firewall does. A reboot would end that.
	unreloaded := verdict.DamageOf(now).Unreloaded
	c.PendingKernel = happened[Activated](r) && !happened[Down](r) && verdict.HasKernelParts(now.NeedsReboot) && len(unreloaded) == 0
	c.CheckFailed = r.Outcome().checkFailed() || d.Cause.Kind == cause.Unwell
	c.OnlyReloads = len(d.Units) > 0 && slices.Equal(d.Units, unreloaded)
	c.RefusedReloads = lists.Intersect(verdict.RefusedReloads(now), d.Units)
	c.Guests = r.System().DownGuests()
	c.OnDeployer = p.OnDeployer()
	c.NoTimer = happened[Activated](r) && p.Settings.ConfirmTime() == 0
	result.Rollback, c.Rollback = p.Rollback != nil, p.Rollback != nil
	if p.Source != nil && p.Policy.BringsSystem {
		result.Revision = (&host.Stamp{Revision: p.Source.Revisions[p.Node.Name]}).RevisionName()
	}
	if d.Verdict.Good() {
		result.Changes = r.Outcome().changes()
	}
	if d.Verdict.Good() && r.job.Goal == job.GoalBuild {
		result.Built = lists.Map(r.job.Node.Payload(), func(need nodemap.Need) string { return need.Path.String() })
	}
	if r.Answered() {
		result.From, c.State = new(p.Host.Systems), verdict.StateOf(p.Host, now, p.ToRun(), p.ToBoot())
		c.State.Touched, c.State.Profiled = r.Outcome().touched(), r.has(profileTouched)
		c.State.BootsIsNoted = !r.has(activated) && len(r.System().rebootNotes()) > 0
		if kept, ok := last[UpgradeKept](r); ok && !kept.Seen {
			c.State.Boots = verdict.Unread
		}
	}
	if r.has(admitted) {
		result.Toplevel = p.ToBoot()
	}
	if r.seenAfter() {
		result.To, result.Rebooted = new(now.Systems), now.BootID != p.Host.BootID
	}
	r.Outcome().adviseRollback(&c)
	if p.Node.NoSystem {
		result.From, result.To = nil, nil
	} else if d.Verdict == verdict.Refused && !r.Profiles().reached() {
		result.Notes = result.Notes.Add(verdict.RefusedNotes(p.Host, result.Toplevel)...)
	}
	row, advised := d.Verdict.Row(), advice.For(c)
	result.Verdict, result.Class, result.HostChanged = row.Verdict, row.Class, r.Outcome().hostChanged(row)
	lockOut, _ := last[LockOutSeen](r)
	result.Reason = message.Join("\n", slices.Concat(diagnosed.Journal.Notes(), message.List(lastOrZero[CyclesSeen](r)).Notes(), message.Notes{advised.Reason, lockOut.text()}, message.Each(r.Outcome().likelyCauses()...))...)
	result.Dangers = r.Dangers()
	result.Notes = result.Notes.Add(r.Alerts()...)
	result.Meaning, result.Next, result.Commands = advised.Meaning, advised.Next, advised.Commands
	r.System().nameStopped(&result, c)
	r.System().nameEffects(&result, c)
	r.Outcome().tellAboutData(&result, c)
	r.System().nameLeftovers(&result, c)
	result.Messages = message.In(append(message.Notes{result.Reason}, result.Notes...)...)
	return result
}

// touched reports whether the deploy may have changed more than the host's store, other than by an activation.
func (r Outcome) touched() bool {
	return r.Steps().acted() || r.has(secretsWritten|profileTouched) || happened[Down](r.Record)
}

// unchanged ends the reason of a deploy that has activated nothing.
func (r Outcome) unchanged() string {
	if r.touched() {
		return ""
	}
	return "; the host was not changed"
}

// hostChanged corrects what a verdict usually says by what this deploy has done.
func (r Outcome) hostChanged(row verdict.Row) verdict.Changed {
	switch ran := happened[Activated](r.Record) || happened[Finalized](r.Record) || happened[Restarted](r.Record); {
	case row.HostChanged == verdict.No && (len(r.Profiles().Switched()) > 0 || ran && r.Profiles().reached()):
		return verdict.Yes
	case row.HostChanged == verdict.No && (r.Steps().anyStays() || r.has(secretsWritten) && !r.has(secretsAsBefore)):
		return verdict.Maybe
	case row.Verdict == verdict.Staged && !r.job.Goal.ChangesHosts():
		return verdict.No
	case row.Verdict == verdict.Unfinalized && r.seenAfter() && r.Last().Running != r.plan.Host.Running:
		return verdict.Yes
	case row.HostChanged == verdict.Yes && row.Class == verdict.Failed && !ran && !r.touched():
		return verdict.No // a check has failed on a host that had the system already
	}
	return row.HostChanged
}

// Cause is that of the deploy's end, with what the host has said about it.
func (r Outcome) Cause() cause.Cause {
	d := *r.End()
	d.Cause.Kind = cmp.Or(d.Cause.Kind, lastOrZero[Diagnosed](r.Record).Cause)
	return r.causeOf(d)
}

// causeOf adds the causes that follow from the whole deploy.
func (r Outcome) causeOf(d verdict.Decision) cause.Cause {
	p, v := r.plan, d.Verdict
	killed := (v == verdict.EvalFailed || v == verdict.BuildFailed || v == verdict.CopyFailed) && diagnosis.Killed(d.Reason.Whole())
	builders := diagnosis.Builders(v, d.Reason.Whole())
	obstacle := r.obstacle(d)
	login, _ := r.failure().(LoggedIn)
	hasLeftItsTarget := p.Rollback != nil && v == verdict.RolledBack
	switch {
	case d.Cause.Kind == cause.UnusedKernels && p.Host.BootEntry != p.Host.Profile: // one of them may be what the host boots
		return cause.Cause{Kind: cause.BootFull}
	case r.unapprovedLogin(v) != 0:
		return cause.Cause{Kind: r.unapprovedLogin(v)}
	case r.RolledBackALockOut():
		return cause.Cause{Kind: cause.LockOutSentBack}
	case hasLeftItsTarget && slices.Contains(rescues, d.Cause.Kind):
		return cause.Cause{Kind: cause.TargetRescued}
	case hasLeftItsTarget && d.Cause.Kind == 0:
		return cause.Cause{Kind: cause.TargetLockedOut}
	case d.Cause.Kind != 0:
	case v == verdict.Superseded && r.earlierGuardHasActed():
		return cause.Cause{Kind: cause.EarlierGuard}
	case p.Rollback != nil && (v == verdict.Unmet || v == verdict.BeforeFailed):
		return cause.Cause{Kind: cause.StepBlocksRollback}
	case v == verdict.BeforeFailed && r.backupBlocksRepair():
		return cause.Cause{Kind: cause.BackupBlocksRepair, Subject: quoted(p.StepNames())}
	case v == verdict.NoLogin && p.Here:
		return cause.Cause{Kind: cause.LocalElevation}
	case v == verdict.NoLogin && login.After == AfterSteps:
		return cause.Cause{Kind: cause.StepsLockOut}
	case killed && r.Answered():
		return cause.Cause{Kind: cause.HostMemory}
	case killed && p.BuildHost != "":
		return cause.Cause{Kind: cause.BuildHostMemory, Subject: p.BuildHost}
	case killed:
		return cause.Cause{Kind: cause.DeployerMemory}
	case builders.Kind == cause.BuilderDown, builders.Kind != 0 && (!p.BuildsOnHost || v == verdict.EvalFailed):
		return builders
	case (v == verdict.EvalFailed || v == verdict.BuildFailed) && !r.Answered() && p.BuildHost == "" && diagnosis.DiskFull(d.Reason.Whole()):
		return cause.Cause{Kind: cause.DeployerStoreFull}
	case v == verdict.Unusable && p.Host.NixOS && !p.Host.NoSystem && p.Host.UID > 0 && p.Goal != job.GoalPush:
		return cause.Cause{Kind: cause.NeedsRoot}
	case v == verdict.BuildFailed && len(p.Node.LeftOut) > 0:
		return cause.Cause{Kind: cause.UntrustedBuild}
	case v == verdict.Refused && happened[Activated](r.Record):
		return cause.Cause{Kind: cause.SwitchCheck}
	case v == verdict.Unfinalized && p.Host.Container != "":
		manager, _, _ := strings.Cut(p.Host.Container, " ") // the host must not write our advice
		return cause.Cause{Kind: cause.ContainerBoot, Subject: manager}
	case obstacle != 0:
		return cause.Cause{Kind: obstacle}
	case v == verdict.Degraded && r.Secrets().refilledFor(d.Units):
		return cause.Cause{Kind: cause.RefilledSecrets}
	case v == verdict.Degraded && len(d.Units) > 0 && r.Secrets().OldKept() && p.Work == steps.Nothing:
		return cause.Cause{Kind: cause.NewSecrets}
	case v == verdict.Locked && r.Last().Switching() && (p.Policy.IsUrgent || p.Host.Hold == nil || p.Orphaned):
		return cause.Cause{Kind: cause.OwnSwitchRuns}
	case v == verdict.Locked && (happened[Activated](r.Record) || happened[DryRan](r.Record)):
		return cause.Cause{Kind: cause.SwitchLock}
	case v == verdict.Locked:
		return cause.Cause{Kind: cause.OtherDeploy}
	case v == verdict.WentBack && happened[WentBack](r.Record):
		return cause.Cause{Kind: sentBackBy(*r.until(slices.IndexFunc(r.entries, is[WentBack])).End())}
	}
	return d.Cause
}

// sentBackBy is the cause of a way back that this failure has begun.
func sentBackBy(failure verdict.Decision) cause.Kind {
	switch {
	case len(failure.Units) > 0:
		return cause.UnitsSentBack
	case failure.Verdict == verdict.AfterFailed:
		return cause.StepSentBack
	case failure.Verdict == verdict.ActivationFailed || failure.Verdict == verdict.Partial:
		return cause.ActivationSentBack
	}
	return 0
}

// Over says that the phases are over, however they ended. What follows cleans up.
type Over struct{}

func (Over) assess(r *Record) finding {
	end := r.End()
	if end == nil {
		end = new(r.Outcome().accomplished())
	}
	return finding{end: end, notes: message.Each(end.Notes...)}
}

// failure is the event that has ended the phases; nil if none has.
func (r Outcome) failure() Event {
	if i := slices.IndexFunc(r.entries, is[Over]); i >= 0 {
		return r.until(i).ender()
	}
	return r.ender()
}

// ofPhases is the verdict of the phases, whatever came after them.
func (r Outcome) ofPhases() verdict.Verdict {
	return r.entries[slices.IndexFunc(r.entries, is[Over])].end.Verdict
}

// Accomplished reports whether the deploy would be good if it ended now.
func (r Outcome) Accomplished() bool { return r.accomplished().Verdict.Good() }

// accomplished judges a deploy whose phases all went well by what the host was last seen to run and
// boot. So a phase that is left out by mistake can't end in Switched.
func (r Outcome) accomplished() verdict.Decision {
	p, last := r.plan, r.Last()
	switch step := r.Steps().Untaken(); {
	case !r.Answered():
		return verdict.Unknown.Because("no phase failed, but deploy-ssh has not read what the host runs and boots")
	case r.Profiles().unfinished() != "":
		return verdict.Unknown.Because("no phase failed, but deploy-ssh has not seen the profile " + r.Profiles().unfinished() + " up to date")
	case step != "":
		return verdict.AfterFailed.Because(fmt.Sprintf("no phase failed, but the step %q did not run", step))
	case p.FinishesSteps() && r.Steps().reviewDue():
		return verdict.Unknown.Because("no phase failed, but deploy-ssh has not checked that the host works after the steps")
	case r.Secrets().involved() && !r.Secrets().proven():
		return verdict.Degraded.Because("no phase failed, but deploy-ssh has not checked that the host works with its secrets")
	}
	d := verdict.Accomplished(verdict.Aim{System: p.ToBoot(), Variant: p.ToRun(), Runs: p.MakesRun(), Boots: p.Goal.Boots()}, &last)
	// A profile that was due at the probe can be up to date in its turn, because another deploy has activated it.
	activatedNothing := p.Work == steps.Nothing || (d.Verdict == verdict.Switched && !p.SystemDue && len(r.Profiles().Switched()) == 0)
	refilledNothing := happened[Unread](r.Record) && !r.has(secretsWritten) && !p.Host.SecretFacts.UnfinishedRefill
	switch {
	case d.Verdict == verdict.Superseded && !p.Reboot.IsDue() && last.BootID != p.Host.BootID && last.Running == p.ToBoot():
		d.Verdict = verdict.Rebooted // which has ended the specialisation
	case !d.Verdict.Good():
	case p.Reboot.IsDue() && last.BootID == p.Host.BootID:
		return verdict.NotRebooted.Because("no phase failed, but the host has not rebooted")
	case activatedNothing && (r.Steps().acted() || (r.Secrets().proven() && !refilledNothing) || r.has(maintained)):
		return verdict.Decision{Verdict: verdict.Updated}
	case activatedNothing:
		return verdict.Decision{Verdict: verdict.Unchanged}
	case d.Verdict == verdict.Staged:
		for _, e := range r.entries {
			if e.detail != "" {
				d.Reason = message.Of(e.detail)
			}
		}
	}
	return d
}
