package host

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// stopFacts is what probe/stopped.sh prints about a unit. Each of its readings is nil unless the host had a reason to ask.
type stopFacts struct {
	// inactive describes a service that has been active, and target a target that may want such a service.
	inactive, target systemd.Unit
	// toldToStop is whether the journal has a stop of the service's run from before the activation. Such a service and its
	// socket have a reading of their file.
	toldToStop bool
	file       systemd.Unit
}

func (all answeredUnits) stopFactsOf(name string) stopFacts {
	if lines := all[name]; lines != nil {
		return lines.stop
	}
	return stopFacts{}
}

// isStopped reports whether a service of the system has run and is inactive now, although a boot would leave it running.
// verdict.StoppedByHand judges those.
func (all answeredUnits) isStopped(u systemd.Unit) bool {
	hasRun := u["ActiveState"] == "inactive" && u.Number("ActiveExitTimestampMonotonic") > 0
	startsOnDemand := u["BusName"] != ""
	isReplaced := u["ConflictedBy"] != "" // as a getty is by a display manager
	isMeantToRun := u.IsSystemsOwn() && !u.EndsWithItsJob() && !startsOnDemand && !isReplaced
	return hasRun && isMeantToRun && all.isWantedAtBoot(u)
}

// bootTargets are part of every boot. Nearly all services require the first two, so the host cuts their lists short.
var bootTargets = []string{"sysinit.target", "basic.target", "multi-user.target"}

// isWantedAtBoot reports whether the boot's target pulls a unit in, also by way of other targets.
func (all answeredUnits) isWantedAtBoot(u systemd.Unit) bool {
	wanting := lists.Reach(u.Dependents(), func(name string) []string { return all.stopFactsOf(name).target.Dependents() })
	return slices.ContainsFunc(wanting, func(name string) bool {
		isDefault := slices.Contains(all.stopFactsOf(name).target.List("Names"), "default.target")
		return isDefault || slices.Contains(bootTargets, name)
	})
}

// stateOfStopped returns the properties of a stopped service for [Unit.described], together with those that the answer has anyway.
// Its dependents stay out: they would make it the damage of an activation.
func stateOfStopped(inactive, shown systemd.Unit) systemd.Unit {
	state := maps.Clone(inactive)
	delete(state, "WantedBy")
	delete(state, "RequiredBy")
	maps.Copy(state, shown)
	return state
}

// isInterrupted reports whether a service that the system still has was told to stop, and has no socket whose next client starts it.
func (all answeredUnits) isInterrupted(name string) bool {
	service := all.stopFactsOf(name)
	socket := all.stopFactsOf(strings.TrimSuffix(name, ".service") + ".socket")
	return service.toldToStop && service.file.IsSystemsOwn() && !socket.file.IsSystemsOwn()
}
