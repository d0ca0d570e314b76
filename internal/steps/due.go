package steps

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Work is what a deploy has to do on a host, as far as steps depend on it.
type Work int

const (
	// Nothing means that the host is as wanted.
	Nothing Work = iota
	// Finish means that the host runs the wanted system, but an earlier deploy has left something
	// to do: the boot entry, or steps.
	Finish
	// Repeat means that the host runs the wanted system, and that the deploy activates it again or reboots
	// it, because an earlier deploy did not get beyond that.
	Repeat
	// Change means that the deploy activates the system or reboots into it.
	Change
)

// Due are the steps of a part that a deploy with this work takes if their guards hold, in their order. seen has
// what is known of them.
//
// On a host that is as wanted, a deploy closes drift: it takes the steps after the activation that have an action, and
// a check that doesn't hold. The requirements before such a step are due, too, because a sick server must not return to
// its pool. An action can change what any later check finds, so those steps are due as well. Steps before the activation
// belong to a change of the system.
func Due(node nodemap.Node, part Part, work Work, seen map[string]Seen) []nodemap.Step {
	acts := func(step nodemap.Step) bool { return step.Acts() && !seen[step.Name].settled() }
	closes := func(step nodemap.Step) bool { return !step.Always && Checked(step) && acts(step) }
	changes := func(step nodemap.Step) bool { return acts(step) && step.Get == nil }
	changed := slices.ContainsFunc(node.Before, func(step nodemap.Step) bool { return step.Always && changes(step) })
	all := part.Of(node)
	isDue, lastCloser := make([]bool, len(all)), -1
	for i, step := range all {
		drift := closes(step) || Checked(step) && changed
		if drift && step.Acts() && !step.Always && !seen[step.Name].Skipped() {
			lastCloser = i
		}
		isDue[i] = step.Always || work == Change || part == After && (work != Nothing || drift)
		changed = changed || isDue[i] && changes(step)
	}
	var due []nodemap.Step
	for i, step := range all {
		if isDue[i] || part == After && i < lastCloser && !step.Acts() {
			due = append(due, step)
		}
	}
	return due
}

// Checked reports whether there is a way to see that the step is as wanted. A file that it puts on the host has one.
func Checked(step nodemap.Step) bool { return step.Check != nil || step.Put != nil }

// settled reports whether it is known that a step has nothing to do.
func (s Seen) settled() bool { return s.Skipped() || s.Check != nil && s.Check.Holds }

// Skipped reports whether it is known that the step's condition is not met.
func (s Seen) Skipped() bool { return s.Guard != nil && s.Guard.Err == nil && !s.Guard.Holds }
