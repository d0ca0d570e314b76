// Package moved decides what follows from the work of moveData and postgresUpgrade: which systems would leave a copy behind, which
// writes no service sees any more, and when units that a dead deploy has stopped may run again. nix/data/README.md has the reasons.
package moved

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Survey has a host's copies, and knows which side of each one a system uses.
type Survey struct {
	copies []Copy
	// asides are the folders of earlier copies that have writes.
	asides []string
}

// Copy is one that is still in its new folder.
type Copy struct {
	moves.Copy
	// predecessors are the systems that are known to use the old folder.
	predecessors []string
}

// NewSurvey judges the records by some systems. Of any other system, it only knows whether it ran when a copy was made.
func NewSurvey(records moves.Records, systems map[string]*system.System) (s Survey) {
	for _, c := range records.Copies {
		s.asides = append(s.asides, c.Asides...)
	}
	inPlace := records.InPlace()
	for _, c := range inPlace {
		hasMovedOn := slices.ContainsFunc(inPlace, func(later moves.Copy) bool { return later.From == c.To && later.Time.After(c.Time) })
		if hasMovedOn {
			continue
		}
		judged := Copy{Copy: c, predecessors: []string{c.OldSystem}}
		for toplevel, model := range systems {
			if c.IsNamed && toplevel != c.NewSystem && namesOnlyOldFolder(model, c) {
				judged.predecessors = append(judged.predecessors, toplevel)
			}
		}
		s.copies = append(s.copies, judged)
	}
	return s
}

func namesOnlyOldFolder(model *system.System, c moves.Copy) bool {
	names := func(folder string) bool {
		return slices.ContainsFunc(model.Users(folder, system.Named), func(s *system.Service) bool { return slices.Contains(c.Services, s.Unit) })
	}
	for _, mount := range model.Mounts {
		if system.IsWithin(mount.Device, c.To) {
			return false
		}
	}
	return names(c.From) && !names(c.To)
}

// isUnusedBy reports whether the services of a system run on the old folder.
func (c Copy) isUnusedBy(toplevel string) bool { return slices.Contains(c.predecessors, toplevel) }

// LeftBy returns the copies whose services would return to their old folders if the host went from one system to another.
// Clusters of PostgreSQL are not among them, because their versions already count as an upgrade.
func (s Survey) LeftBy(from, to string) []Copy {
	return lists.Filter(s.copies, func(c Copy) bool { return c.Postgres == "" && !c.isUnusedBy(from) && c.isUnusedBy(to) })
}

// MayHaveWrites reports whether something was written to the copy, or the host has not ruled that out.
func (c Copy) MayHaveWrites() bool { return !c.NewWrite.None }

// MayGetWrites also reports true for a copy without any, unless all of its services are broken.
func (c Copy) MayGetWrites(broken []string) bool {
	return c.MayHaveWrites() || len(lists.Without(c.Services, broken)) > 0
}

// LeftBehind returns the folders with writes that the running system's services don't see.
func (s Survey) LeftBehind(running string) []string {
	folders := slices.Clone(s.asides)
	for _, c := range s.copies {
		if c.isUnusedBy(running) && c.NewWrite.File != "" && !c.IsOneFolder {
			folders = append(folders, c.Target)
		}
	}
	return folders
}

// InUse returns the copies that the running system is taken to use.
func (s Survey) InUse(running string) []Copy {
	return lists.Filter(s.copies, func(c Copy) bool { return !c.isUnusedBy(running) })
}

// IsBlocking reports whether a stop still keeps its units from starting. Any other system has loaded units of its own.
func IsBlocking(stop moves.Stop, running string) bool { return stop.OldSystem == running }

// ToEndFirst returns the stops that a deploy ends before it does anything else: all that block, unless it takes the module's step
// again, which can then reuse its copy.
func ToEndFirst(stops []moves.Stop, running string, repeatedModules []string) []moves.Stop {
	return lists.Filter(stops, func(stop moves.Stop) bool {
		return IsBlocking(stop, running) && !slices.Contains(repeatedModules, stop.Module)
	})
}

// ToEndLast returns those that it ends when it is over. A failed system is left as it is, because a start would hide what has failed.
func ToEndLast(stops []moves.Stop, running string, hasSucceeded bool) []moves.Stop {
	return lists.Filter(stops, func(stop moves.Stop) bool { return hasSucceeded || IsBlocking(stop, running) })
}

func (c Copy) servicesInWords() string { return strings.Join(c.Services, ", ") }
