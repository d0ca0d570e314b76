// Package stale decides which stale services a deploy restarts, and where the guard returns if a restart cuts the host off. It is pure.
//
// A service is stale if it still has the old value of a secret or a file. The host lists these services, with what its units say
// against a restart ([host.Obstacle]). This package adds what depends on the job: the setting restartStale, the deploy's own service,
// and whether a guard protects the restarts. The job reads the host again after its switch, and gives that list to [Plan.ToRestart].
package stale

import (
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Input is what the rules need to know about the job and the host.
type Input struct {
	// Setting is restartStale; nil if nobody has set it.
	Setting *bool
	// Activates says that the job's goal activates a NixOS system, and Reboots that a reboot follows, which restarts everything.
	Activates, Reboots bool
	// Found are the stale services that the probe shows.
	Found host.Stale
	// OwnService is the unit on the host in which deploy-ssh itself runs, if there is one.
	OwnService string

	// MayBeGuarded says that the host can have a guard, and keeps the old values for it.
	MayBeGuarded bool
	// Running is the host's system before the job, and Next the one after it.
	Running, Next string
	// SwitchesFrom is the system to which a failed switch returns; empty if there is none, or if the job makes no switch.
	SwitchesFrom string
	// BringsMajorUpgrade says that a service with data gets a higher major version.
	BringsMajorUpgrade bool
	// PlacesSecrets says that the job writes secrets of our own, and Secrets has all of the node's.
	PlacesSecrets bool
	Secrets       []Secret
}

// Plan is what a job does about stale services.
type Plan struct {
	// Restarts says that the job restarts the services that it finds stale, and IsDue that the probe has already found some.
	Restarts, IsDue bool
	// Refuge is the system that has the values from before our restarts, and to which their guard returns; empty without a guard.
	Refuge string

	in Input
}

// Decide makes the plan.
func Decide(in Input) Plan {
	p := Plan{Restarts: !in.isTurnedOff() && in.Activates && !in.Reboots, Refuge: refuge(in), in: in}
	p.IsDue = len(p.ToRestart(in.Found)) > 0
	return p
}

func (in Input) isDefault() bool   { return in.Setting == nil }
func (in Input) isTurnedOff() bool { return in.Setting != nil && !*in.Setting }

func refuge(in Input) string {
	switch {
	case !in.MayBeGuarded:
		return ""
	// If the deployer dies, a guard would put the old version on migrated data. Without one, we leave the carriers of our connection
	// alone instead. New secrets of our own may lock us out whatever we leave alone, so they keep their guard.
	case in.BringsMajorUpgrade && !in.PlacesSecrets:
		return ""
	case in.SwitchesFrom != "":
		return in.SwitchesFrom
	case in.PlacesSecrets:
		return in.Running
	}
	return ""
}

// ToRestart returns those of the stale services that the job restarts. By default, these are only the ones with an old secret.
func (p Plan) ToRestart(found host.Stale) host.Stale {
	switch {
	case !p.Restarts:
		return nil
	case p.in.isDefault():
		return p.Spare(found).ByDefault()
	}
	return p.Spare(found).Restartable()
}

// Spare marks the stale services whose restart could end the deploy or lose the host. One that may carry our connection is only
// restarted if the guard would bring its old value back, by undoing the switch.
func (p Plan) Spare(found host.Stale) host.Stale {
	guardUndoesSwitch := p.in.Running != p.in.Next && p.Refuge == p.in.Running
	return found.Spare(p.in.OwnService, guardUndoesSwitch)
}
