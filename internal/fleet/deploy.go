// Package fleet takes the nodes of a fleet through the phases of a deploy, and is the way into a
// host for every other verb.
//
// It is the only package that knows all phases. It passes what a phase saw to package verdict, which
// decides, and reports what happened as records.
package fleet

import (
	"cmp"
	"time"
)

// Limits bound the waits of a deploy.
type Limits struct {
	// LockAttempts and LockInterval say how often to try for the lock of switch-to-configuration,
	// which another switch may hold.
	LockAttempts int
	LockInterval time.Duration
	// Finalize is how long to wait for the boot entry.
	Finalize time.Duration
	// Reconnect is how long to try to connect again when the connection is lost during a switch.
	Reconnect time.Duration
	// Silence is how long a host may say nothing while a switch is followed; 0 means 2 min.
	Silence time.Duration
	// Reboot is how long a host may take to answer again after a reboot.
	Reboot time.Duration
	// ProbeAge is how old a probe may be when the first write begins; 0 means [DefaultProbeAge].
	ProbeAge time.Duration
}

// DefaultProbeAge is the ProbeAge of an operator who gives none.
const DefaultProbeAge = time.Minute

// Rollback names the generation to go back to.
type Rollback struct {
	// To is its number; 0 means the previous one.
	To int
	// Retried has, by node, the generation that a failed rollback was to reach. "The previous one" may by now be the
	// system that it has left. To wins.
	Retried map[string]int
}

func (r *Rollback) target(node string) int { return cmp.Or(r.To, r.Retried[node]) }

// ContainerSwitchLimit limits an activation in a container, whose manager might stop it half-way
// otherwise.
const ContainerSwitchLimit = 15 * time.Minute

// DefaultLimits are the limits of an operator who gives none.
func DefaultLimits() Limits {
	return Limits{
		LockAttempts: 60,
		LockInterval: time.Second,
		Finalize:     5 * time.Minute,
		Reconnect:    5 * time.Minute,
		Reboot:       10 * time.Minute,
		ProbeAge:     DefaultProbeAge,
	}
}
