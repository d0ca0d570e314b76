package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// SameUnits are the failing units that the target of a rollback defines just as the running system does. The switch may start
// them again, but that repairs nothing.
type SameUnits []string

// Warning is empty without units.
func (e SameUnits) Warning() string {
	switch len(e) {
	case 0:
		return ""
	case 1:
		return "warning: the rollback's target has the same " + e[0] + " that has failed, so it may fail again; another rollback goes further back"
	}
	return "warning: the rollback's target has the same " + report.Some(e) + " that have failed, so they may fail again; another rollback goes further back"
}

func (e SameUnits) assess(*Record) (f finding) {
	f.note(e.Warning())
	return f
}

// UnitsToCompare returns the failing units that a rollback should look up in its target, once. It leaves out those that the last
// deploy has broken, because they have worked in the system before it.
func (r *Record) UnitsToCompare() []string {
	p := r.plan
	leavesSystem := !p.Policy.BringsSystem && p.Activates && p.ToRun() != p.Host.Running
	if !leavesSystem || happened[SameUnits](r) {
		return nil
	}
	return lists.Without(slices.Concat(p.Assessment.Failed, p.Assessment.Crashing), p.Assessment.Blamed)
}
