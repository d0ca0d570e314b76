package files

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Disruption is what an activation would do to a unit on which the way to the host depends.
type Disruption struct {
	Unit string `json:"unit"`
	// Role is "sshd" or "network".
	Role Role `json:"role"`
	// Action is "restart", "reload" or "stop".
	Action Action `json:"action"`
}

// Role is what a unit is needed for.
type Role string

const (
	SSHD    Role = "sshd"
	Network Role = "network"
)

// Action is what an activation does to a unit.
type Action string

const (
	Restart Action = "restart"
	Reload  Action = "reload"
	Stop    Action = "stop"
)

// vitalRole is empty for most units.
func vitalRole(unit string) Role {
	switch {
	case unit == "sshd.service" || unit == "sshd.socket":
		return SSHD
	case host.IsNetworkService(unit):
		return Network
	}
	return ""
}

// disrupted predicts the switch as if all units of sshd and the network were running.
func (s *switching) disrupted() (all []Disruption) {
	h := units.Host{States: map[string]string{}}
	for unit := range s.before.Units {
		if vitalRole(unit) != "" {
			h.States[unit] = "active"
		}
	}
	p := units.Predict(s.before, s.after, h)
	restarted := slices.Concat(p.Restart, p.Start, p.OnDemand, p.Dependents)
	for _, unit := range slices.Sorted(maps.Keys(h.States)) {
		switch {
		case slices.Contains(restarted, unit):
			all = append(all, Disruption{unit, vitalRole(unit), Restart})
		case slices.Contains(p.Stop, unit):
			all = append(all, Disruption{unit, vitalRole(unit), Stop})
		case slices.Contains(p.Reload, unit):
			all = append(all, Disruption{unit, vitalRole(unit), Reload})
		}
	}
	return all
}
