package host

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// failureFacts is what probe/excuses.sh prints about a failed unit. It shows whether the failure may have nothing to do with a
// deploy, and verdict.Blame has the rule for what follows from that.
type failureFacts struct {
	// readings has the unit's properties each time that the host has asked for them. A timer can start it between two.
	readings []systemd.Unit
	// noted has its states before the last activations.
	noted []systemd.Unit
	// hasFile is whether the running system has a file for it.
	hasFile bool
	// hasChangedSecret is whether a secret that is changing may be one of its own.
	hasChangedSecret bool
	// sameFilesIn are the systems that define it, its triggers and what it needs as the running system does.
	sameFilesIn []string
	network     networkFacts
}

// networkFacts are those of a unit whose name says that it waits for the network.
type networkFacts struct {
	// had has the addresses and default routes of the uplinks before the activation, and has those of all links now.
	had, has []string
	// sameSettingsIn are the systems with the same network settings as the running one.
	sameSettingsIn []string
}

func (n networkFacts) isKept() bool { return len(lists.Without(n.had, n.has)) == 0 }

// excuse sets the first of a failed unit's excuses that applies.
func (all answeredUnits) excuse(u *Unit, f failureFacts) {
	for _, shown := range f.readings {
		u.TimerJob = shown.IsTimerJob()
		switch {
		case shown.IsUnknown() && !f.hasFile: // only a transient unit can vanish after it has failed
			u.Transient = true
		case all.wasJobUnderWay(shown, f.noted):
			u.EarlierJob = true
		case shown.WaitsForNetwork():
			if f.network.isKept() {
				u.SameNetworkIn = f.network.sameSettingsIn
			}
		case all.wasStartedByTimer(shown) && !f.hasChangedSecret:
			u.SameJobIn = f.sameFilesIn
		}
	}
}

// wasJobUnderWay reports whether the unit's last run is a job that had begun before an activation. A job is a oneshot, or a
// service that nothing wants and that a timer will start again.
func (all answeredUnits) wasJobUnderWay(u systemd.Unit, noted []systemd.Unit) bool {
	isWaiting := func(trigger systemd.Unit) bool { return trigger["SubState"] == "waiting" }
	isNotWaiting := func(name string) bool { return !slices.ContainsFunc(all.trigger(name), isWaiting) }
	startsAgain := u.IsTriggeredBy(".timer") && !slices.ContainsFunc(u.Triggers(), isNotWaiting)

	return slices.ContainsFunc(noted, func(before systemd.Unit) bool {
		isSameRun := u["InvocationID"] != "" && before["InvocationID"] == u["InvocationID"]
		wasOneshot := u["Type"] == "oneshot" && before["ActiveState"] == "activating"
		wasTimerJob := before["SubState"] == "running" && startsAgain && !u.HasDependents()
		return isSameRun && (wasOneshot || wasTimerJob)
	})
}

// wasStartedByTimer reports whether only timers start a service, and one that will elapse again has started its last run.
func (all answeredUnits) wasStartedByTimer(u systemd.Unit) bool {
	if u.HasDependents() || !u.HasOnlyTimers() {
		return false
	}
	for _, name := range u.Triggers() {
		for _, timer := range all.trigger(name) {
			if timer.WillElapseAgain() && timer.HasStarted(u) {
				return true
			}
		}
	}
	return false
}

// trigger returns the readings of a failed service's trigger.
func (all answeredUnits) trigger(name string) []systemd.Unit {
	if lines := all[name]; lines != nil {
		return lines.asTrigger
	}
	return nil
}

// Blameless lists the failed units that need no second try after a failed deploy, for activate/rerun.sh. A line "UNIT SYSTEM" is
// a timer's job, which is blameless only if that system is the last good one.
func (us Units) Blameless() []string {
	var lines []string
	for _, u := range us {
		if u.Transient || u.EarlierJob {
			lines = append(lines, u.Name)
		}
		for _, system := range u.SameJobIn {
			lines = append(lines, u.Name+" "+system)
		}
	}
	return lines
}
