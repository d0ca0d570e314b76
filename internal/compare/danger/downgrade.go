package danger

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// majorDowngrade is that of a program, with all services that run it, such as a server and its setup job.
type majorDowngrade struct {
	upgrade.Upgrade
	services     []string
	paths        []system.Path
	usesDatabase bool
}

// year matches a version that begins with a year or a date.
var year = regexp.MustCompile(`^v?(?:19|20)\d\d`)

// majorDowngrades needs no host, so a diff of two revisions finds the same subjects as the deploy.
func majorDowngrades(before, after *system.System) (all []majorDowngrade) {
	changes := upgrade.Find(before, after)
	slices.SortStableFunc(changes, func(a, b upgrade.Candidate) int { return len(a.Service) - len(b.Service) })
	for _, change := range changes {
		s := after.Services[change.Service]
		if !change.Major || !change.IsLower() || year.MatchString(change.Before) || !isOwnProgram(s, change.Upgrade) {
			continue
		}
		i := slices.IndexFunc(all, func(d majorDowngrade) bool { return d.Program == change.Program && d.Before == change.Before })
		if i < 0 {
			i, all = len(all), append(all, majorDowngrade{Upgrade: change.Upgrade})
		}
		d := &all[i]
		d.services = append(d.services, s.Name)
		d.paths = append(d.paths, slices.DeleteFunc(slices.Clone(s.Data), func(p system.Path) bool { return p.Expendable || p.Certainty == system.Named })...)
		d.usesDatabase = d.usesDatabase || (before.Services[s.Name] != nil && s.UsesDatabase())
	}
	return all
}

// isOwnProgram leaves out the plugins of a service, and the tools that its scripts call.
func isOwnProgram(s *system.Service, u upgrade.Upgrade) bool {
	if main := s.Programs[0]; main.Role == system.Own {
		return main.Name == u.Program || len(s.Images) > 0
	}
	return strings.Contains(s.Settings.Last("ExecStart"), u.Program+"-"+u.After)
}

// Downgraded names the services that get a lower major version.
func Downgraded(before, after *system.System) (names []string) {
	for _, d := range majorDowngrades(before, after) {
		names = append(names, d.services...)
	}
	return names
}

func (d majorDowngrade) finding() finding {
	text := fmt.Sprintf("%s %s would open data that version %s may have migrated", d.Program, d.After, d.Before)
	if len(d.services) > 1 || d.Service != d.Program {
		text += " (" + strings.Join(d.services, ", ") + ")"
	}
	return finding{subject: d.Service + "-" + d.Before, text: text, advice: `Keep the newer version, or restore a backup first: see "Go back after an upgrade" in docs/data.md.`}
}

// opensNewerData leaves another cluster or an outdated copy to the rules about moves, so that one acceptance is enough.
func opensNewerData(c *Change) (all []finding) {
	for _, d := range majorDowngrades(c.Old.System, c.New.System) {
		hasFiles := slices.ContainsFunc(d.paths, func(p system.Path) bool { return c.willHaveFiles(p.Path) == yes })
		leavesData := slices.ContainsFunc(system.Moves(c.Old.System, c.New.System), func(m system.Move) bool {
			return slices.Contains(d.services, m.Service.Name) && (m.IsCluster || (m.Certain && c.arrival(m.From, m.To) == outdated))
		})
		if (hasFiles || d.usesDatabase) && !leavesData && len(lists.Without(d.services, c.Unstarted)) > 0 {
			all = append(all, d.finding())
		}
	}
	return all
}

// Foresee returns the moves of data and the major downgrades that two systems show without a host.
func Foresee(before, after *system.System) (all []Danger) {
	add := func(name string, f finding, otherwise string) {
		d := Danger{Name: name, Subject: escapeSubject(f.subject), Kind: Data, Text: f.text + "; the host decides whether the deploy is refused"}
		d.Advice = fmt.Sprintf("%s %s, put this in the node: `%s`", f.advice, otherwise, MapLine(d.Acceptance()))
		all = append(all, d)
	}
	var clusters []string
	for _, m := range system.Moves(before, after) {
		f := finding{subject: m.From, text: fmt.Sprintf("%s would look for its data in %s instead of %s", m.Service.Title(), m.To, m.From)}
		if m.IsCluster {
			clusters = append(clusters, m.Service.Name)
			f.advice = `Migrate or copy the data first, which needs no acceptance: see "Upgrade PostgreSQL" in docs/data.md.`
			add("postgresql", f, "To start afresh")
		} else if m.Certain {
			f.advice = `Stop the service and copy the data first, which needs no acceptance: see "Move a service's data" in docs/data.md.`
			add("state-directory", f, "To start afresh")
		}
	}
	for _, d := range majorDowngrades(before, after) {
		hasFolder := slices.ContainsFunc(d.paths, func(p system.Path) bool { return p.Certainty >= system.Likely })
		if (hasFolder || d.usesDatabase) && !slices.Contains(clusters, d.Service) {
			add("downgrade", d.finding(), "To downgrade")
		}
	}
	return all
}
