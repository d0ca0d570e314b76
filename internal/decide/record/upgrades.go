package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Compared has the upgrades of a deploy.
type Compared upgrades.Comparison

func (e Compared) update(k *job.Known)  { k.Comparison = upgrades.Comparison(e) }
func (Compared) assess(*Record) finding { return finding{} }

// Unstarted are the upgraded services that have run no command since the activation began, by the host's word just before or after a rollback.
type Unstarted []string

func (Unstarted) assess(*Record) finding { return finding{} }

// UpgradedServices returns those to ask the host about if a rollback is due, and the id of the activation.
func (r Outcome) UpgradedServices() (id string, services []string) {
	e, activated := last[Activated](r.Record)
	stepMayHaveMigrated := r.Steps().actedSo(func(_ steps.Taken, step nodemap.Step) bool { return !step.Run.IsZero() && !step.IsBackup() })
	if !activated || stepMayHaveMigrated || r.Last().BootID != e.From.BootID || r.wayBack(false).Stays() {
		return "", nil
	}
	return e.ID, lists.Map(r.plan.Comparison.Each, func(change upgrade.Candidate) string { return change.Service })
}

// MayHaveMigrated says why "unless-upgraded", of the node or of a step, acts like false in this deploy; empty if it doesn't.
func (r *Record) MayHaveMigrated() string {
	upgrades := r.plan.Comparison.UpgradesWithout(lastOrZero[Unstarted](r))
	switch c := r.plan.Comparison; {
	case r.plan.Upgrades.NeedsComparison:
		return "the systems were not checked for upgrades"
	case len(upgrades) > 0 && !r.downgradeHasFailed():
		return "an upgrade may have migrated data: " + upgrade.List(upgrades)
	case c.Failure != nil && len(c.Moves) > 0:
		return "the check for upgrades failed"
	case len(r.Profiles().returnable()) > 0:
		return "the profile " + r.Profiles().returnable()[0].Name + " has changed, and profiles can't be checked for upgrades"
	}
	return r.Moves().whyTheyStay()
}

// DependsOnUpgrade reports whether the host rolls back now unless the deploy counts as an upgrade.
func (r Outcome) DependsOnUpgrade() bool { return r.wayBack(true).Stays() && !r.wayBack(false).Stays() }

// downgradeHasFailed reports whether an older version has failed, probably because it refuses the newer data.
func (r *Record) downgradeHasFailed() bool {
	return r.End() != nil && r.plan.Upgrades.OnlyDowngrades() && slices.ContainsFunc(r.plan.Comparison.Upgrades, func(u upgrade.Upgrade) bool {
		unit := u.Service + ".service"
		return slices.Contains(r.Last().FailedUnits, unit) && slices.Contains(r.Outcome().BrokenUnits(), unit)
	})
}

// RollbackWithheld has the reason why an automatic rollback was left out.
type RollbackWithheld string

func (RollbackWithheld) assess(*Record) finding { return finding{} }

// Withheld returns that event if only an upgrade keeps the host from rolling back now; otherwise it is empty.
func (r Outcome) Withheld() RollbackWithheld {
	if !r.WayBack().Stays() || r.wayBack(false).Stays() {
		return ""
	}
	return RollbackWithheld(r.MayHaveMigrated())
}
