package danger

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
)

// year matches a version that begins with a year or a date.
var year = regexp.MustCompile(`^v?(?:19|20)\d\d`)

// IsMajorDowngrade reports whether a change leads to a lower major version. A year is no major version.
func IsMajorDowngrade(u upgrade.Upgrade) bool {
	return u.Major && u.IsLower() && !year.MatchString(u.Before)
}

// MajorDowngrades returns the services that get a lower major version of their own program, and not of a plugin or a tool.
func MajorDowngrades(before, after *system.System) []upgrade.Candidate {
	return slices.DeleteFunc(upgrade.Find(before, after), func(u upgrade.Candidate) bool {
		if !IsMajorDowngrade(u.Upgrade) {
			return true
		}
		s := after.Services[u.Service]
		if main := s.Programs[0]; main.Role == system.Own {
			return main.Name != u.Program && len(s.Images) == 0
		}
		return !s.Starts(u.Program, u.After)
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
			all = append(all, opensNewer(c.New.Services[u.Service].Title(), u))
		}
	}
	return all
}

func opensNewer(service string, u upgrade.Upgrade) finding {
	return finding{
		subject: u.Service + "-" + u.Before,
		text:    fmt.Sprintf("%s would start %s %s on data that version %s may have migrated", service, u.Program, u.After, u.Before),
		advice:  "Keep the newer version, or restore a backup first.",
	}
}

// opensNewerData takes a likely folder for one with data unless the host says otherwise. A guessed one needs the host's word.
func opensNewerData(c *Change) []finding {
	hasFiles := func(p system.Path) bool {
		has := c.willHaveFiles(p.Path)
		return (p.Certainty >= system.Likely && has != no) || (p.Certainty == system.Guessed && has == yes)
	}
	return c.downgradesOnData(hasFiles, func(m system.Move) bool { return m.Certain && c.arrival(m.From, m.To) == outdated })
}
