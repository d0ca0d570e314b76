package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
)

// Compared has the upgrades of a deploy.
type Compared struct {
	Moves    []job.Move
	Upgrades []upgrade.Upgrade
	// Failure is why the comparison has not finished; empty if it has.
	Failure string
}

func (Compared) assess(*Record) finding { return finding{} }

// KnowsUpgrades reports whether the last comparison is the one that the plan needs, or none is needed.
func (r *Record) KnowsUpgrades() bool {
	e, _ := last[Compared](r)
	return slices.Equal(e.Moves, r.plan.UpgradeMoves())
}

// WhyNoRollback says why autoRollback = "unless-upgraded" acts like false in this deploy; empty if it doesn't.
func (r *Record) WhyNoRollback() string {
	switch e, _ := last[Compared](r); {
	case !r.plan.GoesBack() || !r.plan.Settings.KeepsUpgrades():
	case !r.KnowsUpgrades():
		return "the systems were not checked for upgrades"
	case len(e.Upgrades) > 0:
		return "an upgrade may have migrated data: " + upgrade.List(e.Upgrades)
	case e.Failure != "":
		return "the check for upgrades failed: " + e.Failure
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
	if !r.WayBack().Stays() || r.wayBack(true).Stays() {
		return ""
	}
	return RollbackWithheld(r.WhyNoRollback())
}

func (r Outcome) withheldLines() []string {
	if why, ok := last[RollbackWithheld](r.Record); ok {
		return []string{"not rolled back, because " + string(why)}
	}
	return nil
}
