package nodemap

import (
	"slices"
	"strings"
)

// RefusesDangers reports whether a danger that nobody has accepted ends a deploy before the activation.
func (d Deploy) RefusesDangers() bool { return d.RefuseDangers == nil || *d.RefuseDangers }

// RefusesUnchecked reports whether a search for dangers that has failed does so too.
func (d Deploy) RefusesUnchecked() bool { return d.RefuseDangers != nil && *d.RefuseDangers }

// Accepted returns the acceptances as they are written.
func (d Deploy) Accepted() []string {
	if d.AcceptDangers == nil {
		return nil
	}
	return *d.AcceptDangers
}

// escapeSubject writes spaces and commas as a danger's subject has them, so that people can write either form.
var escapeSubject = strings.NewReplacer(" ", "%20", ",", "%2C")

// Accepts reports whether the operator has accepted a danger, with its subject or by its name alone.
func (d Deploy) Accepts(name, subject string) bool {
	return slices.ContainsFunc(d.Accepted(), func(acceptance string) bool {
		return acceptance == name || escapeSubject.Replace(acceptance) == name+":"+subject
	})
}

// Drains reports whether a step may take the host out of a pool: it runs on the deployer, and has an undo.
func (s Step) Drains() bool { return s.OnDeployer() && !s.Undo.IsZero() }
