package boot

import (
	"encoding/json"
	"maps"
	"slices"
)

// Compatibility is what switch-to-configuration compares to decide whether a system can replace a running one without a reboot.
type Compatibility struct {
	// Interface is the init-interface-version; empty if it is unknown.
	Interface string
	// Inhibitors is switch-inhibitors, a JSON object of strings; empty if there is none.
	Inhibitors string
}

// SwitchObstacle is why a host can't switch from one system to another. At most one field is set, and none if it can, as far as we know.
type SwitchObstacle struct {
	// NoCurrentSystem says that /run/current-system is missing. switch-to-configuration reads the init interface there, and takes
	// a missing one for a different one.
	NoCurrentSystem bool
	Interface       *Difference
	Inhibitors      []Difference
}

// Difference is a value that differs between two systems. Only an inhibitor has a Name.
type Difference struct{ Name, From, To string }

// Exists reports whether something prevents the switch.
func (o SwitchObstacle) Exists() bool {
	return o.NoCurrentSystem || o.Interface != nil || len(o.Inhibitors) > 0
}

// obstacleBetween predicts switch-to-configuration, which refuses another init interface, and a key of switch-inhibitors that has
// different values in the two systems. See nixos/modules/system/activation in nixpkgs. --no-check skips only the inhibitors.
func obstacleBetween(from, to Compatibility, noCheck bool) SwitchObstacle {
	knowsInterfaces := from.Interface != "" && to.Interface != ""
	if knowsInterfaces && from.Interface != to.Interface {
		return SwitchObstacle{Interface: &Difference{From: from.Interface, To: to.Interface}}
	}
	if noCheck {
		return SwitchObstacle{}
	}
	return SwitchObstacle{Inhibitors: changedInhibitors(from.Inhibitors, to.Inhibitors)}
}

func changedInhibitors(from, to string) []Difference {
	var before, after map[string]string
	if json.Unmarshal([]byte(from), &before) != nil || json.Unmarshal([]byte(to), &after) != nil {
		return nil // there are none, or only the host's own check can read them
	}
	var changed []Difference
	for _, name := range slices.Sorted(maps.Keys(after)) {
		old, inBoth := before[name]
		if inBoth && old != after[name] {
			changed = append(changed, Difference{Name: name, From: old, To: after[name]})
		}
	}
	return changed
}
