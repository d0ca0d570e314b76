package system

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Move says that a service will look for its files in another place. Only the host knows whether they are there.
type Move struct {
	// Service is that of the new system.
	Service *Service
	// From and To are paths on the host.
	From, To string
	// Certain is set if From has data, unless the host shows that it is a file and [Move.IsDatabase] is false.
	Certain bool
	// IsCluster is set for the data folder of PostgreSQL.
	IsCluster bool
}

// IsDatabase reports whether a single file with that name has data.
func (m Move) IsDatabase() bool { return databaseFile.MatchString(m.From) }

// Moves compares the services of two systems. A folder comes only once, and what moves with it doesn't come at all.
func Moves(before, after *System) (all []Move) {
	var found []Move
	for _, name := range slices.Sorted(maps.Keys(after.Services)) {
		is := after.Services[name]
		if was := before.Services[name]; was == nil {
			found = append(found, movesByRenaming(before, after, is)...)
		} else if !slices.Equal(was.Data, is.Data) {
			found = append(found, movesOf(was, is)...)
		}
	}
	rank := func(m Move) int { return slices.Index([]bool{m.IsCluster, m.Certain, true}, true) }
	slices.SortStableFunc(found, func(a, b Move) int {
		return cmp.Or(rank(a)-rank(b), len(a.From)-len(b.From), len(a.Service.Name)-len(b.Service.Name))
	})
	for _, m := range found {
		isKnown := slices.ContainsFunc(all, func(known Move) bool {
			isOtherVolume := len(m.Service.Images) > 0 && strings.TrimPrefix(m.From, known.From) != strings.TrimPrefix(m.To, known.To)
			goesAlong := IsWithin(m.From, known.From) && IsWithin(m.To, known.To) && !isOtherVolume
			return m.From == known.From || goesAlong || (known.IsCluster && IsWithin(known.From, m.From))
		})
		if !isKnown {
			all = append(all, m)
		}
	}
	return all
}

// Users returns the services with a path of some certainty in a folder.
func (s *System) Users(folder string, least Certainty) (all []*Service) {
	for _, name := range slices.Sorted(maps.Keys(s.Services)) {
		if slices.ContainsFunc(s.Services[name].Data, func(p Path) bool { return p.Certainty >= least && IsWithin(p.Path, folder) }) {
			all = append(all, s.Services[name])
		}
	}
	return all
}

// leftBy returns the paths that another version of the service doesn't have in the same place.
func (s *Service) leftBy(other *Service) []Path {
	return slices.DeleteFunc(slices.Clone(s.Data), func(p Path) bool {
		return p.Place == "" || p.Expendable || slices.ContainsFunc(other.Data, func(o Path) bool { return o.Place == p.Place && o.Path == p.Path })
	})
}

func (s *Service) names(file string, least Certainty) bool {
	return slices.ContainsFunc(s.Data, func(p Path) bool { return p.Path == file && p.Place != "" && p.Certainty >= least })
}

// movesOf compares two versions of a service.
func movesOf(was, is *Service) (all []Move) {
	add := func(from Path, to string, certain bool) {
		if from.Path != to && to != "" && from.Path != "" && (certain || !is.isBackup()) {
			isCluster := strings.HasSuffix(from.Place, "pgdata") && len(is.Images) == 0
			all = append(all, Move{Service: is, From: from.Path, To: to, Certain: certain && !is.mayCopy(from.Path, to), IsCluster: isCluster})
		}
	}
	gone, came := was.leftBy(is), is.leftBy(was)
	for _, from := range gone {
		if to := mostAlike(from, came); to != "" {
			// An update may narrow a command or a permission to a part of a folder that the service keeps.
			isElsewhere := !is.names(from.Path, Certain) || (!IsWithin(to, from.Path) && !was.names(to, Named))
			add(from, to, from.Certainty == Certain && (from.isDeclared() || isElsewhere))
		} else {
			add(from, is.defaultFor(from), true)
		}
	}
	for _, to := range came {
		// A module may name its default folder in another way than any other, as with StateDirectory and ReadWritePaths.
		i := slices.IndexFunc(gone, func(from Path) bool {
			return from.Certainty == Certain && from.isDeclared() && !is.names(from.Path, Named)
		})
		isExplained := was.names(to.Path, Named) || slices.ContainsFunc(all, func(m Move) bool { return m.Certain && IsWithin(to.Path, m.To) })
		switch {
		case isExplained || to.Certainty != Certain:
		case i >= 0:
			add(gone[i], to.Path, true)
		default:
			add(Path{Path: was.defaultFor(to)}, to.Path, true)
		}
	}
	return all
}

// dataSetting matches the keys that say where all data of a program is.
var dataSetting = regexp.MustCompile(`(?:^|_|:)(?:data|state|storage|db)_?(?:dir|directory|root|folder|path)$`)

// defaultFor returns the folder that the service uses instead of a setting for data which another version of it has. That is its
// state folder, or else /var/lib/NAME. It is empty if the path is no such setting, or makes no difference.
func (s *Service) defaultFor(p Path) string {
	isSetting := p.Certainty == Certain && dataSetting.MatchString(p.Place) && !strings.HasSuffix(p.Place, statePlace) && !databaseFile.MatchString(p.Path)
	isSet := s.names(p.Path, Named) || slices.ContainsFunc(s.Data, func(own Path) bool { return own.Place == p.Place })
	i := slices.IndexFunc(s.Data, func(own Path) bool { return own.Place == statePlace || own.Certainty == Guessed })
	if !isSetting || isSet || i < 0 || IsWithin(p.Path, s.Data[i].Path) {
		return ""
	}
	return s.Data[i].Path
}

// mostAlike returns the path in the same place that ends with the most of the same names. The shortest wins a tie.
func mostAlike(p Path, others []Path) (best string) {
	most := -1
	for _, other := range others {
		alike := 0
		for a, b := p.Path, other.Path; a != "/" && path.Base(a) == path.Base(b); a, b = path.Dir(a), path.Dir(b) {
			alike++
		}
		if other.Place == p.Place && (alike > most || (alike == most && len(other.Path) < len(best))) {
			best, most = other.Path, alike
		}
	}
	return best
}

var copying = regexp.MustCompile(`\b(?:mv|cp|rsync|ln)\s`)

// mayCopy reports whether a command of the service may bring the files to the new place itself.
func (s *Service) mayCopy(from, to string) bool {
	return slices.ContainsFunc(s.commands, func(line string) bool {
		isOld := func(p Path) bool { return IsWithin(p.Path, from) && (!IsWithin(p.Path, to) || IsWithin(from, to)) }
		return copying.MatchString(line) && slices.ContainsFunc(pathsIn(line), isOld)
	})
}

// movesByRenaming compares a new service with a removed one that ran the same program.
func movesByRenaming(before, after *System, is *Service) []Move {
	for _, name := range slices.Sorted(maps.Keys(before.Services)) {
		was := before.Services[name]
		if after.Services[name] != nil || !was.runsProgramOf(is) {
			continue
		}
		moves := slices.DeleteFunc(movesOf(was, is), func(m Move) bool {
			staysInside := slices.ContainsFunc(is.Folders(Certain), func(folder string) bool { return IsWithin(m.From, folder) })
			isTakenOver := slices.ContainsFunc(after.Users(m.From, Certain), func(s *Service) bool { return s.names(m.From, Certain) })
			return !m.Certain || staysInside || isTakenOver
		})
		if len(moves) > 0 {
			return moves
		}
	}
	return nil
}

func (s *Service) runsProgramOf(other *Service) bool {
	runs := func(s *Service, p Program) bool {
		return slices.ContainsFunc(s.Programs, func(own Program) bool { return own.Name == p.Name })
	}
	hasPackages := len(s.Programs) > 0 && len(other.Programs) > 0
	if hasPackages && min(s.Programs[0].Role, other.Programs[0].Role) != Nearby {
		return runs(s, other.Programs[0]) && runs(other, s.Programs[0])
	}
	// All NixOS containers have the same commands. The services inside them show whether one is renamed.
	return len(s.commands) > 0 && !s.isNspawn() && s.anonymousCommands() == other.anonymousCommands()
}

// anonymousCommands returns the commands without what a new name changes: store paths, data folders and the name itself.
func (s *Service) anonymousCommands() string {
	text := StoreHash.ReplaceAllString(strings.Join(s.commands, "\n"), "/")
	for _, name := range append(s.Folders(Certain), s.name) {
		text = regexp.MustCompile(`\b`+regexp.QuoteMeta(path.Base(name))+`\b`).ReplaceAllString(text, "")
	}
	return text
}
