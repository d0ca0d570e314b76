package systemd

import "slices"

// Switches are the boolean settings of a unit, from its files or from a host's answer.
type Switches interface {
	// Says reports whether the unit sets a key to this value. A key that it lacks has neither.
	Says(key string, isOn bool) bool
}

// ForbidsRestart reports whether a unit asks NixOS or systemd not to restart it.
func ForbidsRestart(unit Switches) bool {
	isOn := func(key string) bool { return unit.Says(key, true) }
	isManual := slices.ContainsFunc([]string{"X-OnlyManualStart", "RefuseManualStart", "RefuseManualStop"}, isOn)
	return isManual || unit.Says("X-RestartIfChanged", false)
}

// Says goes by any of the values, because a host prints those of a unit's file and of its drop-in.
func (u Unit) Says(key string, isOn bool) bool {
	values := u.List(key)
	if isOn {
		return slices.Contains(values, "true") || slices.Contains(values, "yes")
	}
	return slices.Contains(values, "false")
}
