package host

import (
	"slices"
	"strings"
)

// Container is what a reading has found inside a running NixOS container.
type Container struct {
	Name string
	// Failed are its failed units, with those that wait for a restart after a failure.
	Failed []string
	// Unread is set if its systemd gave no complete answer.
	Unread bool
}

// parseInside reads "read|unread FAILED...".
func parseInside(u *unitLines, value string) {
	state, failed, _ := strings.Cut(value, " ")
	u.facts.Inside = &Container{
		Name:   strings.TrimSuffix(strings.TrimPrefix(u.facts.Name, "container@"), ".service"),
		Failed: slices.Sorted(strings.FieldsSeq(failed)),
		Unread: state != "read",
	}
}

// Trouble describes what is wrong in the container; empty if nothing is.
func (c Container) Trouble() string {
	if c.Unread && len(c.Failed) == 0 {
		return "could not list the failed units in container " + c.Name
	}
	return named("failed in container "+c.Name+": ", c.Failed)
}
