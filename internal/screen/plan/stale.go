package plan

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// leftRunning shows the units that the switch leaves with their old settings, files or secrets.
func (p *page) leftRunning(u units.Prediction, kept []string, verbose bool) {
	notable := slices.DeleteFunc(slices.Clone(kept), func(unit string) bool { return slices.Contains(u.Routine, unit) })
	p.list(fact, "no restart", "changed, but left running", notable)
	for _, s := range u.Stale {
		switch {
		case s.Restarts && s.Secret:
			p.line("restart", "%s, if the value of %s changes", s.Unit, s.File)
		case s.Restarts && s.UnlessReloaded:
			p.line("restart", "%s, unless it is reloaded after %s changes", s.Unit, s.File)
		case s.UnlessReloaded:
			p.line("no restart", "%s keeps its old values from %s, unless it is reloaded", s.Unit, s.File)
		case s.Restarts:
			p.line("restart", "%s, because %s changes", s.Unit, s.File)
		case s.Secret:
			p.line("no restart", "%s may keep using the old secret %s", s.Unit, s.File)
		default:
			p.line("no restart", "%s keeps its old values from %s; add the file to its restartTriggers", s.Unit, s.File)
		}
	}
	if verbose {
		p.tally("no restart", len(kept)-len(notable), "changed unit that needs none, such as systemd's own", "changed units that need none, such as systemd's own")
	}
}
