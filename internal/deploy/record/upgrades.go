package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
)

// Compared has the upgrades of a deploy.
type Compared job.Comparison

func (e Compared) update(k *job.Known)  { k.Comparison = job.Comparison(e) }
func (Compared) assess(*Record) finding { return finding{} }

// MayHaveMigrated says why "unless-upgraded", of the node or of a step, acts like false in this deploy; empty if it doesn't.
func (r *Record) MayHaveMigrated() string {
	switch c := r.plan.Comparison; {
	case !r.plan.KnowsUpgrades():
		return "the systems were not checked for upgrades"
	case len(c.Upgrades) > 0:
		return "an upgrade may have migrated data: " + upgrade.List(c.Upgrades)
	case c.Failure != "" && len(c.Moves) > 0:
		return "the check for upgrades failed: " + c.Failure
	case len(r.Profiles().returnable()) > 0:
		return "the profile " + r.Profiles().returnable()[0].Name + " has changed, and profiles can't be checked for upgrades"
	}
	return ""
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
