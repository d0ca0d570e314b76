package host

import "strings"

// SplitUnit takes apart the name CONTAINER/UNIT, which a unit inside a NixOS container has, or a user's ~USER/UNIT.
// The container of any other is empty.
func SplitUnit(name string) (container, unit string) {
	if container, unit, isInside := strings.Cut(name, "/"); isInside {
		return container, unit
	}
	return "", name
}

// ContainerUnit names the service of the container that a unit is in. No service has the name that it gives to other units.
func ContainerUnit(name string) string {
	container, _ := SplitUnit(name)
	return "container@" + container + ".service"
}

// UnreadContainers names the units of the containers that have not listed their failed units.
func (us Units) UnreadContainers() []string {
	return us.Names(func(u Unit) bool { return u.UnreadInside })
}

// parseInside reads "unread", or a system that has the same container.
func parseInside(u *unitLines, value string) {
	if value == "unread" {
		u.facts.UnreadInside = true
	} else {
		u.facts.SameContainerIn = append(u.facts.SameContainerIn, value)
	}
}
