package record

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has what a host remembers about a failed deploy, and the assessment of the host as the deploy leaves it.

// ownFailure describes how the system has failed in this deploy. It is nil after any other end, such as an interrupt.
func (r Outcome) ownFailure() *host.Failure {
	p, end := r.plan, r.End()
	isAboutSystem := p.SystemDue && r.seenAfter() && end.Cause.Kind != cause.Halted && !r.Profiles().endedBehindTheSystem()
	row := end.Verdict.Row()
	hasFailed := row.Class == verdict.Failed && row.HostChanged != verdict.No && end.Verdict != verdict.Superseded
	if !isAboutSystem || !hasFailed || happened[FailedLate](r.Record) { // the watch has its own record
		return nil
	}
	f := &host.Failure{System: p.ToBoot(), Verdict: string(end.Verdict), Cause: r.Cause().Kind.StoredName(), Units: end.Units}
	if step, _ := last[Stepped](r.Record); step.Failure != nil {
		if step.Failure.Interrupted || step.Yielded {
			return nil
		}
		f.Step = step.Name
	}
	if e, _ := last[Activated](r.Record); len(e.Run.Switch.Messages.Snippets) > 0 {
		f.Snippet = e.Run.Switch.Messages.Snippets[0]
	}
	isBroken := end.Verdict.Is(verdict.Damaged) || f.Step != ""
	f.NewSystem = isBroken && p.Policy.BlamesNewSystem && p.Host.BaseOf(p.Assessment.LastGood) != p.ToBoot()
	f.FailedDowngrades = r.failedDowngrades()
	return f
}

// failedDowngrades are the downgrades after which units have failed: in this run, or in the failed ones right before it. A deploy
// of an older version doesn't count if the last good system has the newer one, because its rollback then leads back to the data.
func (r Outcome) failedDowngrades() []string {
	p := r.plan
	all := slices.Clone(p.Assessment.FailedDowngrades)
	if len(p.Assessment.Stranded) > 0 { // those services have a record of their own, and say nothing against undoing this deploy
		all = slices.Clone(cmp.Or(p.Host.Failure, &host.Failure{}).FailedDowngrades)
	}
	hasMoved := p.Host.BaseOf(p.Host.Running) != p.ToBoot() && r.Last().Running == p.ToRun()
	if !hasMoved || len(r.End().Units) == 0 {
		return all
	}
	earlier := cmp.Or(p.Host.Failure, &host.Failure{}).Downgrades
	all = append(all, earlier[p.ToBoot()]...)
	var own []upgrade.Upgrade
	switch lastGoodIsOlder := len(earlier[p.Host.BaseOf(p.Assessment.LastGood)]) > 0; {
	case p.Rollback != nil:
		own, _ = p.Upgrades.RollbackChanges()
	case lastGoodIsOlder:
		own = slices.DeleteFunc(slices.Clone(p.Comparison.Brought), func(u upgrade.Upgrade) bool { return !u.Downgrade })
	}
	return lists.Union(all, lists.Map(own, upgrade.Upgrade.String))
}

// lastingDowngrades are the failed downgrades that status will find after this run. They include those of an automatic rollback.
func (r Outcome) lastingDowngrades() []string {
	h := r.leftHost()
	if f := r.ownFailure(); f != nil {
		f.Downgrades = r.downgradesBySystem()
		h.Failure = f
	}
	return verdict.Assess(h, r.job.Node.Ignores).FailedDowngrades
}

// openFailure is the one that the host should remember now: this deploy's own, or an earlier one that it has not repaired.
func (r Outcome) openFailure() *host.Failure {
	p := r.plan
	hasRepaired := r.End().Verdict.Good() && p.MakesRun() && p.Destination.Rule != verdict.Untouched
	isPast := p.Assessment.Failure == nil && len(p.Assessment.Downgraded) == 0
	hasMadeEntry := r.End().Verdict.Good() && p.Goal == job.GoalBoot && (p.Assessment.EntryFailed || isPast)
	if hasRepaired || hasMadeEntry || happened[FailedLate](r.Record) {
		return nil
	}
	return cmp.Or(r.ownFailure(), p.Host.Failure)
}

// OutcomeLine returns the line that the host's history needs after the deploy with this id; nil if it needs none.
func (r Outcome) OutcomeLine(id string) *host.Change {
	p, f := r.plan, r.openFailure()
	if r.ownFailure() != nil {
		f.Downgrades = r.downgradesBySystem()
	} else if downgrades := r.downgradesBySystem(); r.leavesTest() && len(downgrades) > 0 {
		f = &host.Failure{System: p.ToBoot(), Downgrades: downgrades}
	}
	remembered := p.Host.Failure
	if happened[Activated](r.Record) || happened[Finalized](r.Record) || happened[UpgradeKept](r.Record) || happened[Down](r.Record) {
		remembered = nil // their lines have ended it
	}
	v := r.End().Verdict
	stranded, strandedIsNews := r.Stranded().toRemember()
	switch {
	case reflect.DeepEqual(f, remembered) && !strandedIsNews, !p.Goal.ChangesHosts(), v == verdict.Unknown, v == verdict.Superseded:
		return nil
	case f == nil:
		return &host.Change{Deploy: id, System: p.ToBoot(), Purpose: host.ForOutcome, Stranded: stranded}
	}
	return &host.Change{Deploy: id, System: f.System, Purpose: host.ForOutcome, Failed: f, Stranded: stranded}
}

// leavesTest reports whether a good deploy leaves the host on a system that the next reboot ends.
func (r Outcome) leavesTest() bool {
	return r.End().Verdict.Good() && r.plan.Goal == job.GoalTest && r.Last().NextBoot() != r.plan.ToBoot()
}

// downgradesBySystem adds this deploy's downgrades to those of the failed deploys right before it.
func (r Outcome) downgradesBySystem() (all map[string][]string) {
	if earlier := r.plan.Host.Failure; earlier != nil {
		all = maps.Clone(earlier.Downgrades)
	}
	add := func(system string, downgrades []upgrade.Upgrade) {
		for _, u := range downgrades {
			if all == nil {
				all = map[string][]string{}
			}
			all[system] = lists.Union(append(slices.Clip(all[system]), u.String()))
		}
	}
	found, _ := last[Downgrades](r.Record)
	now := r.Last()
	add(now.BaseOf(now.Running), found.Made)
	add(now.NextBoot(), found.ByReboot)
	add(r.rollbackTarget().System, found.ByRollback) // the boot menu and nixos-rebuild go there without a word
	return all
}

// leftHost is the fullest reading of the host as the deploy leaves it.
func (r Outcome) leftHost() host.Host {
	h := r.Last()
	if read, ok := last[HistoryRead](r.Record); ok {
		h = read.Host
	}
	h.Failure = r.openFailure()
	return h
}

func (r Outcome) assessment() verdict.Assessment {
	return verdict.Assess(r.leftHost(), r.job.Node.Ignores)
}
