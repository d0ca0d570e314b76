package system

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds the moves between two versions of one service.

// edit has two versions of a service, and the paths that only one of them has in their place.
type edit struct {
	was, is    *Service
	gone, came []Path
}

// movesOf compares two versions of a service.
func movesOf(was, is *Service) (all []Move) {
	e := edit{was: was, is: is, gone: was.leftBy(is), came: is.leftBy(was)}
	for _, from := range e.gone {
		all = append(all, e.successor(from)...)
	}
	for _, to := range e.came {
		isPartOfMove := slices.ContainsFunc(all, func(m Move) bool {
			return (m.Certain && IsWithin(to.Path, m.To)) || (IsWithin(to.Path, m.From) && is.mayCopy(m.From, m.To))
		})
		if to.Certainty == Certain && !was.names(to.Path, Named) && !isPartOfMove {
			all = append(all, e.predecessor(to)...)
		}
	}
	return all
}

// successor finds where a path has gone: to another one in the same place, or else to the program's default.
func (e edit) successor(from Path) []Move {
	to := mostAlike(from, e.came)
	if to == "" {
		return e.move(from, e.is.defaultFor(from), true)
	}
	moves := e.move(from, to, e.leavesData(from, to) || e.leavesOwnFolder(from, to))
	if len(moves) > 0 && !moves[0].Certain && e.mayLeaveOwnFiles(from, to) {
		moves[0].Claimants = []*Service{e.was}
	}
	return moves
}

// predecessor finds what a new folder for data replaces. A module may name its default folder in another way than any other, as
// with StateDirectory and ReadWritePaths. Or it doesn't name it at all, because it is the program's default.
func (e edit) predecessor(to Path) []Move {
	for _, from := range e.gone {
		if from.Certainty == Certain && from.isDeclared() && !e.is.names(from.Path, Named) {
			return e.move(from, to.Path, true)
		}
	}
	return e.move(Path{Path: e.was.defaultFor(to)}, to.Path, true)
}

// leavesData reports whether the service gives up a path with data. An update may also just narrow a command or a permission to a
// part of a folder that the service keeps.
func (e edit) leavesData(from Path, to string) bool {
	if from.Certainty != Certain {
		return false
	}
	staysInFolder := e.is.names(from.Path, Certain) && (IsWithin(to, from.Path) || e.was.names(to, Named))
	return from.isDeclared() || !staysInFolder
}

// leavesOwnFolder reports whether a setting takes a folder out of the service's own one in /var/lib. All that is there counts
// as data, unless its name says otherwise.
func (e edit) leavesOwnFolder(from Path, to string) bool {
	own := e.was.ownFolderAround(from.Path)
	if own == "" || IsWithin(to, own) || IsWithin(to, Private(own)) || e.was.names(to, Named) {
		return false
	}
	return !e.was.onlyReads() && !e.was.callsDisposable(from.Path, own)
}

// move returns none if a path is missing or stays, and for what a backup may only read.
func (e edit) move(from Path, to string, hasData bool) []Move {
	isOtherPath := from.Path != "" && to != "" && from.Path != to
	if !isOtherPath || (!hasData && e.is.isBackup()) {
		return nil
	}
	isCluster := from.isCluster() && len(e.is.Images) == 0
	return []Move{{Service: e.is, From: from.Path, To: to, Certain: hasData && !e.is.mayCopy(from.Path, to), IsCluster: isCluster}}
}

// leftBy returns the paths that another version of the service doesn't have in the same place. A volatile one neither has
// data nor can take it; see [Losses].
func (s *Service) leftBy(other *Service) []Path {
	return slices.DeleteFunc(slices.Clone(s.Data), func(p Path) bool {
		return p.Place == "" || p.Expendable || p.Volatile || other.hasInPlace(p)
	})
}

func (s *Service) hasInPlace(p Path) bool {
	return slices.ContainsFunc(s.Data, func(own Path) bool { return own.Place == p.Place && own.Path == p.Path })
}

// ownFolderAround returns the folder directly in /var/lib that has a path below it, if it belongs to the service: as its state
// folder, by a setting for data, or by its name.
func (s *Service) ownFolderAround(file string) string {
	folder := path.Dir(file)
	for folder != "/" && !ownFolder.MatchString(folder) {
		folder = path.Dir(folder)
	}
	hasState := slices.ContainsFunc(s.Data, func(p Path) bool { return p.Place == statePlace && IsWithin(p.Path, folder) })
	if folder == "/" || !(hasState || s.names(folder, Certain) || IsNamesake(folder, s.name)) {
		return ""
	}
	return folder
}

// passingWord matches the folders through which files only pass, and those that a program fills again by itself.
var passingWord = words(`watch|consume|consumption|import|export|output|out|build|run|runtime|torrent|thumbnail|transcode|asset|template|theme`)

// callsDisposable reports whether the name of a path below a folder, or one of its keys, says that nobody would miss its files.
func (s *Service) callsDisposable(file, folder string) bool {
	labels := []string{strings.ToLower(strings.TrimPrefix(file, folder))}
	for _, p := range s.Data {
		if p.Path == file {
			labels = append(labels, p.Place)
		}
	}
	return slices.ContainsFunc(labels, func(label string) bool { return expendableWord.MatchString(label) || passingWord.MatchString(label) })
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
