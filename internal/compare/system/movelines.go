package system

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file applies a node's moveData lines to its systems.

// MoveLine is a use of moveData. Both of its folders have data, whatever their names say.
type MoveLine struct {
	// Units are those that it stops, by their names before the move.
	Units    []string
	From, To string
}

// HostService returns the service of the host that runs this one: its outermost container, or else itself.
func (s *Service) HostService() *Service {
	for s.Container != nil {
		s = s.Container
	}
	return s
}

func (l MoveLine) lists(s *Service) bool {
	return !s.HostService().IsUsers && slices.Contains(l.Units, s.HostService().Unit)
}

// FoldersIn returns those of its two folders that one of its services names in a system.
func (l MoveLine) FoldersIn(system *System) []string {
	services := lists.Filter(slices.Collect(maps.Values(system.Services)), l.lists)
	return lists.Filter([]string{l.From, l.To}, func(folder string) bool {
		return slices.ContainsFunc(services, func(s *Service) bool { return s.namesIn(folder) })
	})
}

// edits returns the two versions of each of its services. A renamed one is known by the new folder.
func (l MoveLine) edits(before, after *System) (all []edit) {
	for _, oldName := range slices.Sorted(maps.Keys(before.Services)) {
		for _, newName := range slices.Sorted(maps.Keys(after.Services)) {
			was, is := before.Services[oldName], after.Services[newName]
			isRenamed := after.Services[oldName] == nil && before.Services[newName] == nil
			goesForth := isRenamed && l.lists(was) && is.namesIn(l.To)
			goesBack := isRenamed && l.lists(is) && was.namesIn(l.To)
			if (oldName == newName && l.lists(was)) || goesForth || goesBack {
				all = append(all, edit{was: was, is: is})
			}
		}
	}
	return all
}

// moves returns what takes a service out of one of the two folders. found are the moves that the systems show without the line.
func (l MoveLine) moves(before, after *System, found []Move) (all []Move) {
	edits := l.edits(before, after)
	for _, e := range edits {
		all = slices.Concat(all, e.leaving(l.From), e.leaving(l.To))
	}
	isAboutLine := func(m Move) bool {
		return m.Certain && (overlap(m.From, l.From) || overlap(m.From, l.To) || overlap(m.To, l.To))
	}
	if len(all) > 0 || slices.ContainsFunc(found, isAboutLine) {
		return all
	}
	for _, e := range edits { // one of the folders may be the program's default, which no setting names
		usedNew, usesNew := e.was.namesIn(l.To), e.is.namesIn(l.To)
		if !usedNew && !usesNew {
			usedNew, usesNew = !e.was.namesIn(l.From), !e.is.namesIn(l.From)
		}
		switch {
		case usesNew && !usedNew:
			all = append(all, e.move(Path{Path: l.From}, l.To, true)...)
		case usedNew && !usesNew:
			all = append(all, e.move(Path{Path: l.To}, l.From, true)...)
		}
	}
	return all
}

// leaving returns the moves of the settings that point a service at a folder with data.
func (e edit) leaving(folder string) (all []Move) {
	came := lists.Filter(e.is.Data, func(p Path) bool { return !p.Volatile && !e.was.hasInPlace(p) })
	for _, from := range e.was.settingsFor(folder) {
		from.Certainty = Certain
		to := mostAlike(from, came)
		onlyNarrows := IsWithin(to, from.Path) && e.is.names(from.Path, Named) && !from.isDeclared()
		if !e.is.hasInPlace(from) && !onlyNarrows {
			all = append(all, e.move(from, to, true)...)
		}
	}
	return all
}

// settingsFor returns the outermost paths of a service in a folder. One for logs or the like counts only if there is no other.
func (s *Service) settingsFor(folder string) []Path {
	paths := lists.Filter(s.Data, func(p Path) bool { return p.Place != "" && IsWithin(Private(p.Path), Private(folder)) })
	if lasting := lists.Filter(paths, func(p Path) bool { return !expendableWord.MatchString(p.Place) }); len(lasting) > 0 {
		paths = lasting
	}
	return lists.Filter(paths, func(p Path) bool {
		return !slices.ContainsFunc(paths, func(outer Path) bool { return outer.Path != p.Path && IsWithin(p.Path, outer.Path) })
	})
}

func (s *Service) namesIn(folder string) bool { return len(s.settingsFor(folder)) > 0 }

func overlap(a, b string) bool {
	a, b = Private(a), Private(b)
	return IsWithin(a, b) || IsWithin(b, a)
}

// Unstopped returns the units that keep data in the old folder, and would go on running while it is copied.
func (l MoveLine) Unstopped(system *System) (all []string) {
	stopped := system.stoppedWith(l.Units)
	for _, s := range system.Keepers(l.From, lists.Filter(slices.Collect(maps.Values(system.Services)), l.lists)) {
		s = s.HostService()
		canBeListed := !s.IsUsers && !strings.Contains(s.Unit, "@.")
		if canBeListed && !slices.Contains(stopped, s.Unit) {
			all = append(all, s.Unit)
		}
	}
	return lists.Union(all)
}

// Keepers returns the services that keep their data in a folder. The owners are known to, so another service with one of their
// settings does too. That a command names the folder is not enough, because it may only read there.
func (s *System) Keepers(folder string, owners []*Service) (all []*Service) {
	var settings []Path
	for _, owner := range owners {
		settings = append(settings, lists.Filter(owner.settingsFor(folder), Path.isSetting)...)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Services)) {
		service := s.Services[name]
		isOfNixOS := service.IsBase && !service.isNspawn()
		if !isOfNixOS && !service.onlyReads() && service.writesTo(folder, settings) {
			all = append(all, service)
		}
	}
	return all
}

// isSetting reports whether the place of a path is a key, and not just the word before an argument or a fact about a user.
func (p Path) isSetting() bool {
	return !MatchesAny([]string{"argument", "exec_*", "home", ownedPlace}, p.Place) && !expendableWord.MatchString(p.Place)
}

// redirection matches the file to which a shell sends output.
var redirection = regexp.MustCompile(`>\s*["']?(/[^\s"';)]+)`)

func (s *Service) writesTo(folder string, settings []Path) bool {
	paths := lists.Filter(s.Data, func(p Path) bool { return p.Place != "" && IsWithin(Private(p.Path), Private(folder)) })
	mayWriteAround := slices.ContainsFunc(s.Data, func(p Path) bool { return p.isWritable() && IsWithin(folder, p.Path) })
	switch {
	case slices.ContainsFunc(paths, Path.isWritable):
		return true
	case len(s.Images) > 0 || s.isNspawn() || (s.isConfined() && !mayWriteAround):
		return false
	}
	isForData := func(p Path) bool {
		isShared := slices.ContainsFunc(settings, func(setting Path) bool { return setting.Place == p.Place })
		return p.isSetting() && (p.isDeclared() || isShared)
	}
	isInFolder := func(file string) bool { return s.Container == nil && IsWithin(path.Clean(file), folder) }
	return slices.ContainsFunc(paths, isForData) || slices.ContainsFunc(captures(redirection, s.Text()), isInFolder)
}

// stoppedWith returns some units with their sockets, and all that systemd stops together with those.
func (s *System) stoppedWith(stopped []string) []string {
	names := slices.Collect(maps.Keys(s.Units))
	for _, service := range s.own { // also the instances of templates
		names = append(names, service.Unit)
	}
	followers := map[string][]string{}
	for _, name := range lists.Union(names) {
		settings := units.Parse(s.Units.Text(name))
		needed := append(settings.Words("Requires", "Requisite", "BindsTo", "PartOf", "StopPropagatedFrom"), strings.Fields(s.Units[name].Requires)...)
		if stem, isSocket := strings.CutSuffix(name, ".socket"); isSocket {
			needed = append(needed, stem+".service")
		}
		for _, other := range needed {
			followers[other] = append(followers[other], name)
		}
		followers[name] = append(followers[name], settings.Words("PropagatesStopTo")...)
	}
	return lists.Reach(stopped, func(unit string) []string { return followers[unit] })
}
