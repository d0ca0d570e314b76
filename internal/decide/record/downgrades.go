package record

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/moved"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the one rule for every return to an earlier system: the result names the services that it downgrades.

// Returns are the moves to an earlier system that a deploy has made, or left open. It needs a record with an end.
func (r Outcome) Returns() (all upgrades.Returns) {
	p, now, v := r.plan, r.Last(), r.End().Verdict
	if p.Node.NoSystem || !p.Goal.ChangesHosts() {
		return all
	}
	started := r.mayHaveStartedSystem()
	switch {
	case started && p.Policy.MayBeUndone && (v == verdict.Unknown || v == verdict.NoLogin): // the host may yet roll back by itself
		all.ByRollback = upgrades.MovesTo(p.OldSystem(), p.ToRun())
	case r.toUndo() == undoSystem:
		all.ByRollback = upgrades.MovesTo(r.rollbackTarget().System, now.Running)
	}
	if !p.Policy.MayBeUndone || !r.seenAfter() {
		return all
	}
	if started && now.BaseOf(now.Running) != p.ToBoot() && v != verdict.Unknown {
		all.Made = upgrades.MovesTo(now.Running, p.ToRun(), p.Host.Running)
	}
	if a := r.assessment(); a.Boots != p.ToBoot() {
		all.ByReboot = upgrades.ReturnsOf(a, now.BaseOf(a.Runs)).ByReboot
	}
	return all
}

// mayHaveStartedSystem reports whether services of the new system may have run.
func (r Outcome) mayHaveStartedSystem() bool {
	if happened[Down](r.Record) && r.End().Cause.Kind != cause.TrialIgnored {
		return true
	}
	e, ok := last[Activated](r.Record)
	if !ok || r.End().Verdict.Row().HostChanged == verdict.No {
		return false
	}
	wanted, after := r.plan.ToRun(), e.Run.Host
	wasCutShort := !e.Run.Seen || e.Return != nil || e.Expired() || after.BootID != e.From.BootID
	return wasCutShort || after.Running == wanted || e.Run.Switch.Reached == wanted
}

// Downgrades has what the [Outcome.Returns] do to services that keep data. It changes no verdict.
type Downgrades upgrades.Downgrades

func (Downgrades) assess(*Record) finding { return finding{} }

// tellAboutData adds to a result all that the deploy knows about upgrades, downgrades and backups.
func (r Outcome) tellAboutData(result *report.Result, c advice.Case) {
	p := r.plan
	found, _ := last[Downgrades](r.Record)
	if len(c.FailedDowngrades) > 0 { // no rollback is offered
		found.ByRollback = nil
	}
	result.Losses = found.Losses
	kept, triedEntry := last[UpgradeKept](r.Record)
	hasEntry := triedEntry && kept.failure(r.Record) == nil
	result.Notes = result.Notes.Add(p.Upgrades.BackupWarnings()...)

	var lines message.Notes
	if why, ok := last[RollbackWithheld](r.Record); ok {
		lines = lines.Add("not rolled back, because " + string(why))
		if failure := p.Comparison.Failure; failure != nil {
			lines[0] = message.Of(message.Quoting(lines[0].Whole(), failure.Error()))
		}
	}
	var leftByReboot []moved.Copy
	if r.seenAfter() && p.Policy.MayBeUndone {
		leftByReboot = r.Moves().LeftByReboot()
	}
	switch {
	case hasEntry:
		lines = lines.Add("the new system has its boot entry, so that a reboot keeps " + r.Moves().whatIsKept())
	case triedEntry:
		lines = append(lines, kept.failure(r.Record).After("could not make the boot entry for the upgrade: "))
	case len(found.ByReboot)+len(leftByReboot) > 0 && p.Goal.Boots():
		lines = lines.Add("the boot entry stays old, because " + cmp.Or(string(lastOrZero[EntryWithheld](r.Record)), r.EntryObstacle(), "it could not be checked"))
	}
	if p.Policy.MayBeUndone && !p.Upgrades.NeedsComparison && r.seenAfter() && r.Last().BaseOf(r.Last().Running) == p.ToBoot() {
		result.Upgrades = p.Comparison.Brought
		found.Made = slices.DeleteFunc(slices.Clone(result.Upgrades), func(u upgrade.Upgrade) bool { return !u.Downgrade })
	}
	if unstarted, _ := last[Unstarted](r.Record); len(unstarted) > 0 && len(p.Comparison.UpgradesWithout(unstarted)) == 0 {
		found.Made = nil
	}
	if p.Rollback != nil && r.mayHaveStartedSystem() {
		found.Made, _ = p.Upgrades.RollbackChanges()
	}
	lines = append(lines, upgrades.Downgrades(found).Lines()...)
	lines = lines.Add(lists.Map(leftByReboot, moved.Copy.RebootWarning)...).Add(r.Moves().notes()...)
	if result.Verdict.Good() {
		result.Notes = append(result.Notes, lines...)
		return
	}
	if backups := r.Steps().backups(); len(backups) > 0 {
		lines = lines.Add("backup steps that ran: " + quoted(backups) + "; deploy-ssh never restores data")
	}
	result.Reason = message.Join("\n", slices.Insert(lines, 0, result.Reason)...)
}

// backups names the steps with onUpgrade whose action has succeeded.
func (r Steps) backups() (names []string) {
	for _, entry := range r.entries {
		e, ok := entry.event.(Stepped)
		if step, _ := r.job.Step(e.Name); ok && step.IsBackup() && e.State == steps.Done {
			names = append(names, e.Name)
		}
	}
	return names
}

// backupBlocksRepair reports whether a backup has failed on a host that runs a failed deploy, whose database may be down.
func (r Outcome) backupBlocksRepair() bool {
	e, _ := r.failure().(Stepped)
	step, _ := r.job.Step(e.Name)
	return step.IsBackup() && r.plan.Upgrades.FollowsFailure
}

// Unfinished are the open steps without the backups that have succeeded and leave nothing to undo.
func (r Steps) Unfinished() []string {
	return slices.DeleteFunc(r.Open(), func(name string) bool {
		step, _ := r.job.Step(name)
		return slices.Contains(r.backups(), name) && step.Undo.IsZero() && step.Put == nil
	})
}
