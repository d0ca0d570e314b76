package stale

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file finds the units that share a secret with a stale service. The switch may have given such a unit the new value while
// its partner still has the old one, as with an application and its database. If it fails for that, it gets a second start.

// Secret is one of the node's own secrets.
type Secret struct {
	Name string
	// Units are those that restart when it changes.
	Units []string
	// IsChanged says that the job writes or restores it.
	IsChanged bool
}

// Switched is what the host shows after the switch.
type Switched struct {
	Stale host.Stale
	// Sharers are the services that have the new value of a secret of sops-nix or agenix, or have failed with it.
	Sharers host.Stale
	// OldSecrets are those of our own whose old values the host has kept.
	OldSecrets []string
	Units      host.Units
	Failed     []string
}

// Sharers are the units that share a changed secret with a service that is yet to restart. Only those that may be started again count.
func (p Plan) Sharers(now Switched) []string {
	return slices.Concat(p.sharersOfSystemSecrets(now), p.sharersOfOwnSecrets(now))
}

func (p Plan) sharersOfSystemSecrets(now Switched) (units []string) {
	restarting := p.ToRestart(now.Stale)
	for _, sharer := range now.Sharers.Restartable() {
		if slices.ContainsFunc(restarting, func(in host.Input) bool { return in.Path == sharer.Path }) {
			units = append(units, sharer.Unit)
		}
	}
	return units
}

func (p Plan) sharersOfOwnSecrets(now Switched) (units []string) {
	known := now.Units.ByName() // it leaves out the states of units that simply run
	runs := func(unit string) bool { return known[unit].Active == "" && !slices.Contains(now.Failed, unit) }
	mayBeTimerJob := func(unit string) bool {
		return known[unit].Triggered && !slices.Contains(known[unit].WantedBy, "multi-user.target")
	}
	for _, secret := range p.in.Secrets {
		wasReplacedEarlier := p.in.PlacesSecrets && slices.Contains(now.OldSecrets, secret.Name)
		if (secret.IsChanged || wasReplacedEarlier) && slices.ContainsFunc(secret.Units, runs) {
			units = append(units, slices.DeleteFunc(slices.Clone(secret.Units), mayBeTimerJob)...)
		}
	}
	return units
}
