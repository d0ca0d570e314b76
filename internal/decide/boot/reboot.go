// Package boot decides whether and how a deploy reboots a host. It is pure.
package boot

import "strings"

// Cause is why a host reboots.
type Cause int

const (
	// NoReboot says that the host keeps running.
	NoReboot Cause = iota
	// Forced is a reboot of a host that has booted the new system already.
	Forced
	// CannotSwitch says that only a boot can start the new system.
	CannotSwitch
	// NewParts says that the new system has parts that only a boot starts, such as a kernel.
	NewParts
	// NotBootedYet is the reboot of a host that gets every system in this way.
	NotBootedYet
)

// Reboot says whether the host reboots into the new system, and why. With the zero value, it doesn't.
type Reboot struct {
	Cause Cause
	// Obstacle is what prevents a switch.
	Obstacle string
	// Parts are the parts of the new system that only a boot starts.
	Parts []string
}

// IsDue reports whether the host reboots.
func (r Reboot) IsDue() bool { return r.Cause != NoReboot }

// Reason says why the host reboots; empty if it doesn't.
func (r Reboot) Reason() string {
	switch r.Cause {
	case Forced:
		return "--force was given"
	case CannotSwitch:
		return r.Obstacle
	case NewParts:
		return "new " + strings.Join(r.Parts, ", ")
	case NotBootedYet:
		return "the host has not booted this system yet"
	}
	return ""
}
