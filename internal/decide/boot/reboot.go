package boot

import (
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// RebootInput decides whether a host switches to the new system, reboots into it, or does both.
type RebootInput struct {
	Host Host
	// ToBoot is the new system. ToRun is the same, or else its specialisation with the name Specialisation.
	ToBoot, ToRun  string
	Specialisation string
	// Compatibility is that of the running system, of ToBoot, and of ToRun.
	Compatibility struct{ Running, ToBoot, ToRun Compatibility }
	// ChosenByHost, if not nil, is the compatibility of a rollback's target, which only the host has read.
	ChosenByHost *Compatibility
	// Unbooted are the parts of the new system that only a boot starts, such as its kernel.
	Unbooted []string
	// IsUnproven says that the activation of the running system has failed, or has not finished.
	IsUnproven bool

	// Mode says when to reboot, and ModeByFlag that it comes from the command line instead of the node map.
	Mode       nodemap.Reboot
	ModeByFlag bool
	// GoalActivates says that the goal is test or switch.
	GoalActivates bool
	// ActivateFirst, Force and NoCheck are the flags with these names.
	ActivateFirst, Force, NoCheck bool
	UnderOpenTofu                 bool
}

// Cause is why a host reboots.
type Cause int

const (
	// NoReboot says that the host keeps running.
	NoReboot Cause = iota
	// Forced is a reboot of a host that has booted the new system already.
	Forced
	// CannotSwitch says that only a boot can start the new system.
	CannotSwitch
	// NewParts says that the new system has parts that only a boot starts.
	NewParts
	// NotBootedYet is the reboot of a host that gets every system in this way.
	NotBootedYet
)

// method is how the operator can reboot a host later.
type method int

const (
	byFlag method = iota
	byHand
	byOpenTofu
)

// Reboot says how the host starts the new system. With the zero value, it neither switches nor reboots.
type Reboot struct {
	Cause Cause
	// Activates says that the running host switches to the new system. If a reboot is due too, that comes afterwards.
	Activates bool

	unbooted []string
	// obstacle is in the way of a switch from the running system, and obstacleFromBase in that of one from the new system to its
	// specialisation.
	obstacle, obstacleFromBase SwitchObstacle
	specialisation             string
	later                      method
}

// DecideReboot decides how the host starts the new system.
func DecideReboot(in RebootInput) Reboot {
	r := Reboot{
		unbooted:         in.Unbooted,
		obstacle:         in.switchObstacle(),
		obstacleFromBase: obstacleBetween(in.Compatibility.ToBoot, in.Compatibility.ToRun, in.NoCheck),
		specialisation:   in.Specialisation,
		later:            in.laterMethod(),
	}
	canSwitch := !r.obstacle.Exists()
	r.Cause = in.cause(canSwitch)
	r.Activates = in.activates(r.IsDue(), canSwitch)
	return r
}

// IsDue reports whether the host reboots.
func (r Reboot) IsDue() bool { return r.Cause != NoReboot }

// Refusal refuses a switch that the host would refuse; nil otherwise. After a reboot, a specialisation is started by a switch from
// its base, so a reboot doesn't help if that switch is impossible too.
func (r Reboot) Refusal() *verdict.Decision {
	switchFails := r.Activates && r.obstacle.Exists()
	needsBoot := r.IsDue() || switchFails
	switch {
	case needsBoot && r.obstacleFromBase.Exists():
		return verdict.Refuse(0, r.onlyFromBootMenu())
	case switchFails:
		return verdict.Refuse(cause.NeedsReboot, r.obstacle.String())
	}
	return nil
}

func (in RebootInput) switchObstacle() SwitchObstacle {
	switch {
	case in.Host.Running.Toplevel == in.ToRun:
		return SwitchObstacle{}
	case in.Host.Running.Toplevel == "":
		return SwitchObstacle{NoCurrentSystem: true}
	case in.ChosenByHost != nil:
		return obstacleBetween(in.Compatibility.Running, *in.ChosenByHost, in.NoCheck)
	}
	return obstacleBetween(in.Compatibility.Running, in.Compatibility.ToRun, in.NoCheck)
}

func (in RebootInput) cause(canSwitch bool) Cause {
	// We never reboot the deployer, so the node map's setting would fail each deploy there. The flag gets an error later.
	ignoresMap := in.Host.IsDeployer && !in.ModeByFlag
	if in.Mode == nodemap.RebootNever || ignoresMap {
		return NoReboot
	}
	if in.hasBootedIt(canSwitch) {
		// The node map alone must not turn a --force for secrets into a reboot.
		alwaysByFlag := in.ModeByFlag && in.Mode == nodemap.RebootAlways
		if in.Force && alwaysByFlag {
			return Forced
		}
		return NoReboot
	}
	switch {
	case !canSwitch:
		return CannotSwitch
	case len(in.Unbooted) > 0:
		return NewParts
	case in.Mode == nodemap.RebootAlways:
		return NotBootedYet
	}
	return NoReboot
}

// hasBootedIt reports whether the host has booted the new system or a specialisation of it, still runs one of these, and needs no
// further boot to run the right one.
func (in RebootInput) hasBootedIt(canSwitch bool) bool {
	stayedOnIt := in.Host.Booted.isVariantOf(in.ToBoot) && in.Host.Running.isVariantOf(in.ToBoot)
	runsWell := in.Host.Running.Toplevel == in.ToRun && !in.IsUnproven
	switchSuffices := in.GoalActivates && canSwitch
	return stayedOnIt && (runsWell || switchSuffices)
}

// activates prefers to switch before a reboot in the mode "needed": the guard rolls back an activation that locks us out, but
// not a boot.
func (in RebootInput) activates(reboots, canSwitch bool) bool {
	switch {
	case !in.GoalActivates:
		return false
	case !reboots:
		return true
	case in.Mode == nodemap.RebootNeeded:
		return canSwitch
	}
	return in.ActivateFirst
}

func (in RebootInput) laterMethod() method {
	switch {
	case in.Host.IsDeployer:
		return byHand
	case in.UnderOpenTofu:
		return byOpenTofu
	}
	return byFlag
}
