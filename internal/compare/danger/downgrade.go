package danger

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
)

// year matches a version that begins with a year or a date.
var year = regexp.MustCompile(`^v?(?:19|20)\d\d`)

// MajorDowngrades returns the services that get a lower major version of their own program, and not of a plugin or a tool.
func MajorDowngrades(before, after *system.System) []upgrade.Candidate {
	return slices.DeleteFunc(upgrade.Find(before, after), func(u upgrade.Candidate) bool {
		if !u.Major || !u.IsLower() || year.MatchString(u.Before) {
			return true
		}
		s := after.Services[u.Service]
		if main := s.Programs[0]; main.Role == system.Own {
			return main.Name != u.Program && len(s.Images) == 0
		}
		return !strings.Contains(s.Settings.Last("ExecStart"), u.Program+"-"+u.After)
	})
}

// downgradesOnData has one finding for each program, however many services run it, so that one acceptance is enough. For the same
// reason, it leaves out a program with a move that is a danger itself. The subjects don't depend on the host.
func (c *Change) downgradesOnData(hasFiles func(system.Path) bool, isOutdated func(system.Move) bool) (all []finding) {
	changes := MajorDowngrades(c.Old.System, c.New.System)
	for _, u := range upgrade.Confirm(changes, nil) {
		var opensData, leavesData bool
		for _, change := range changes {
			s := c.New.Services[change.Service]
			if change.Program != u.Program || change.Before != u.Before || slices.Contains(c.Unstarted, s.Name) {
				continue
			}
			usesDatabase := s.UsesDatabase() && c.Old.Services[s.Name] != nil
			opensData = opensData || usesDatabase || slices.ContainsFunc(s.Data, func(p system.Path) bool { return !p.Expendable && hasFiles(p) })
			leavesData = leavesData || slices.ContainsFunc(c.moves(), func(m system.Move) bool {
				return m.Service == s && (m.IsCluster || isOutdated(m))
			})
		}
		if opensData && !leavesData {
			text := fmt.Sprintf("%s would start %s %s on data that version %s may have migrated", c.New.Services[u.Service].Title(), u.Program, u.After, u.Before)
			all = append(all, foundAbout(u.Service+"-"+u.Before, text, "Keep the newer version, or restore a backup first.")...)
		}
	}
	return all
}

func opensNewerData(c *Change) []finding {
	hasFiles := func(p system.Path) bool { return p.Certainty >= system.Guessed && c.willHaveFiles(p.Path) == yes }
	return c.downgradesOnData(hasFiles, func(m system.Move) bool { return m.Certain && c.arrival(m.From, m.To) == outdated })
}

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
