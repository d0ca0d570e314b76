package nodemap

import "slices"

// RefusesDangers reports whether a danger that nobody has accepted ends a deploy before the activation.
func (d Deploy) RefusesDangers() bool { return d.RefuseDangers == nil || *d.RefuseDangers }

// RefusesUnchecked reports whether a search for dangers that has failed does so too.
func (d Deploy) RefusesUnchecked() bool { return d.RefuseDangers != nil && *d.RefuseDangers }

// Accepts reports whether the operator has accepted a danger, with its subject or by its name alone.
func (d Deploy) Accepts(name, subject string) bool {
	return d.AcceptDangers != nil && (slices.Contains(*d.AcceptDangers, name) || slices.Contains(*d.AcceptDangers, name+":"+subject))
}
