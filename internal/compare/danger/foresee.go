package danger

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file words the dangers for a pull request, where no host is asked.

// Foresee returns the moves of data and the major downgrades that two systems show without a host.
func Foresee(before, after *system.System) (all []Danger) {
	c := Change{Old: System{System: before}, New: System{System: after}}
	add := func(name string, f finding, otherwise string) {
		d := c.danger(name, Data, f)
		d.Text += "; the host decides whether the deploy is refused"
		d.Advice += fmt.Sprintf(" %s, put this in the node: %s", otherwise, MapLine(d.Acceptance()))
		all = append(all, d)
	}
	for _, m := range c.moves() {
		f := finding{subject: subjectOf(m), text: fmt.Sprintf("%s would look for its data in %s instead of %s", m.Service.Title(), m.To, m.From)}
		f.advice = "Stop the service and copy the data first, which needs no acceptance."
		if m.IsCluster {
			f.advice = "Migrate or copy the data first, which needs no acceptance."
			add("postgresql", f, "To start afresh")
		} else if m.Certain {
			add("state-directory", f, "To start afresh")
		}
	}
	for _, f := range c.downgradesOnData(func(p system.Path) bool { return p.Certainty >= system.Likely }, func(system.Move) bool { return false }) {
		add("downgrade", f, "To downgrade")
	}
	return all
}
