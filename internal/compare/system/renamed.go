package system

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds the moves of a service that gets another name, and with it another folder.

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
