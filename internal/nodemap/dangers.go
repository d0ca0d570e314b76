package nodemap

import "slices"

// RefusesDangers reports whether a danger that nobody has accepted ends a deploy before the activation.
func (d Deploy) RefusesDangers() bool { return d.RefuseDangers == nil || *d.RefuseDangers }

// RefusesUnchecked reports whether a search for dangers that has failed does so too.
func (d Deploy) RefusesUnchecked() bool { return d.RefuseDangers != nil && *d.RefuseDangers }

// Accepts reports whether the operator has accepted the dangers of a name.
func (d Deploy) Accepts(danger string) bool {
	return d.AcceptDangers != nil && slices.Contains(*d.AcceptDangers, danger)
}
