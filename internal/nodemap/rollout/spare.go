package rollout

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file decides whether a rollback spares the last healthy replica.

// Risk says that a rollback would restart units on the last healthy replica, although the rollback of a partner has left them failed.
type Risk struct {
	Tag, Partner string
	Units        []string
	// MayPass says that the run is changing another replica with the tag, which may be healthy afterwards.
	MayPass bool
	// IsEarly says that the partner's rollback is under way, so that its units may yet recover. Then MayPass is true as well.
	IsEarly bool
}

func (r Risk) String() string {
	return fmt.Sprintf("it is the last healthy replica of %s, and its rollback would restart %s, which the rollback of %s has left failed",
		r.Tag, names(r.Units), r.Partner)
}

// Risk returns that of rolling the named node back; nil if there is none. restarts reports whether its rollback may restart a unit.
func (b Budget) Risk(name string, replicas []Replica, restarts func(unit string) bool) *Risk {
	node, isReplica := find(replicas, name)
	if !isReplica || !node.InRollback || !node.mayServe() {
		return nil
	}
	canStandIn := func(r Replica) bool { return !r.Changing && r.mayServe() && r.urgency() <= node.urgency() }
	// A reading that has met our own switch shows no units.
	isBeingRepaired := func(r Replica) bool {
		isBroken := slices.ContainsFunc(r.FailedUnits, restarts) || (r.Changing && r.State == Busy)
		return (r.IsStarting || r.Changing) && isBroken
	}
	var early *Risk
	for _, tag := range b.binding(node, replicas) {
		others := lists.Filter(withTag(replicas, tag), func(r Replica) bool { return r.Name != name })
		if slices.ContainsFunc(others, canStandIn) {
			continue
		}
		for _, partner := range others {
			hasRolledBack := partner.IsRolledBack && !partner.IsPending && !partner.Changing
			if units := lists.Filter(partner.FailedUnits, restarts); hasRolledBack && len(units) > 0 {
				mayPass := slices.ContainsFunc(others, func(r Replica) bool { return r.Changing || isBeingRepaired(r) })
				return &Risk{Tag: tag, Partner: partner.Name, Units: units, MayPass: mayPass}
			}
			if isBeingRepaired(partner) {
				early = &Risk{Tag: tag, Partner: partner.Name, MayPass: true, IsEarly: true}
			}
		}
	}
	return early
}

// mayServe reports whether a host has answered, and shows no fault of its own. A health check may fail because of another host.
func (r Reading) mayServe() bool {
	return !r.IsSilent && (r.State == Available || r.State == Doubtful || r.FailsOnlyChecks)
}
