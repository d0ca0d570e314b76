package steps

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Acted is a step whose action has run.
type Acted struct {
	nodemap.Step
	Part Part
}

// MayBeTemporary reports whether a requirement after the activation may be meant to pass only at its own turn, given the
// steps that acted earlier and later. Any other one must still pass at the end: it may have been answered by a process of
// the old system that has exited since.
func MayBeTemporary(requirement nodemap.Step, earlier, later []Acted) bool {
	// As in: maintenance on, is it on?, migrate, maintenance off. Draining the host from the deployer sets up nothing
	// that a health check looks at.
	setUp := slices.ContainsFunc(earlier, func(s Acted) bool { return s.Part == After || !s.OnDeployer() })
	if setUp && len(later) > 0 {
		return true
	}
	// As in: is the schema at version 16?, migrate. One that asks for a rollback is a health check.
	canChangeIt := func(s Acted) bool { return !s.OnDeployer() || requirement.Check.OnDeployer() }
	return !requirement.GoBack && slices.ContainsFunc(later, canChangeIt)
}
