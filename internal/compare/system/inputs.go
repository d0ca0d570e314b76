package system

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file finds the secrets and the files in /etc that each service reads. Unlike the search for programs and data, it includes
// NixOS's own services, and the templates whose instances start at run time.

// use says how a service gets at a path that it names. A later one outranks an earlier one.
type use int

const (
	// indirectly is for a path that is only mounted, or that a file of settings names. The service may never open it.
	indirectly use = iota
	byProgram
	// bySystemd is for a file that systemd reads for the service, and only when it starts.
	bySystemd
)

// useOfKey returns how a service uses the paths in a setting of its unit, and false if they don't count.
func useOfKey(key string) (use, bool) {
	switch {
	case key == "EnvironmentFile", strings.HasPrefix(key, "LoadCredential"):
		return bySystemd, true
	case key == "Environment", strings.HasPrefix(key, "ExecStart"), strings.HasPrefix(key, "StandardInput"):
		return byProgram, true
	}
	return indirectly, slices.Contains([]string{"BindPaths", "BindReadOnlyPaths", "X-Restart-Triggers", "X-Reload-Triggers"}, key)
}

// deepestInput is the number of files through which a unit may lead to a secret, such as a script, its settings and a file that those include.
const deepestInput = 3

// inputSearch follows the services of one system through their files, one level in each exchange.
type inputSearch struct {
	system *System
	// found has all paths that the services name, and next those whose files are still to be read.
	found, next []namedPath
	isFollowed  map[[2]string]bool
	// installers are the files that declare secrets and are still to be read, and secrets the paths that they have declared.
	installers []string
	secrets    map[string]bool
}

// namedPath is a path that a service names. Its depth is 0 in the unit, 1 in a file that the unit names, and so on.
type namedPath struct {
	unit, path string
	use        use
	depth      int
}

func newInputSearch(s *System) *inputSearch {
	search := &inputSearch{system: s, isFollowed: map[[2]string]bool{}, secrets: map[string]bool{}}
	for _, unit := range s.serviceNames() {
		for _, line := range unitLines(s.Units.Text(unit)) {
			if how, counts := useOfKey(line.key); counts {
				search.add(namedPath{unit: unit, use: how}, plainPathsIn(line.text))
			}
		}
	}
	search.readDeclarations(s.Files[Activate])
	for _, unit := range host.SecretInstallers {
		search.readInstaller(unit)
	}
	return search
}

// serviceNames returns those of the host's services, templates and declared instances.
func (s *System) serviceNames() []string {
	names := slices.Collect(maps.Keys(s.Units))
	for _, service := range s.own {
		names = append(names, service.Unit)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(unit string) bool { return path.Ext(unit) != ".service" })
}

func (search *inputSearch) add(where namedPath, paths []string) {
	for _, where.path = range paths {
		search.found = append(search.found, where)
		isNew := !search.isFollowed[[2]string{where.unit, where.path}]
		if isNew && where.depth < deepestInput && search.sourceOf(where.path) != "" {
			search.isFollowed[[2]string{where.unit, where.path}] = true
			search.next = append(search.next, where)
		}
	}
}

// inPackage matches, below the store, the files of a package with a version, and the folders of a PATH.
var inPackage = regexp.MustCompile(`^[^/]*-[0-9]+\.[0-9][^/]*/|/s?bin$`)

// sourceOf returns where the store has a script or a file of settings. It is empty for other paths, such as a package's files.
func (search *inputSearch) sourceOf(file string) string {
	toplevel := search.system.Toplevel
	belowStore, isInStore := strings.CutPrefix(file, path.Dir(toplevel)+"/")
	switch {
	case strings.ContainsAny(file, "*%"):
		return ""
	case isInEtc(file):
		return toplevel + file
	case isInStore && !inPackage.MatchString(belowStore):
		return file
	}
	return ""
}

// isInEtc leaves out the two files there that change all the time.
func isInEtc(file string) bool {
	return strings.HasPrefix(file, "/etc/") && !strings.HasSuffix(file, "mtab") && !strings.HasSuffix(file, "resolv.conf")
}

// settingsKinds are the endings of the files that are worth reading even if they are large, as the settings of many sites are.
var settingsKinds = []string{".conf", ".cfg", ".ini", ".json", ".toml", ".yaml", ".yml"}

// wanted returns the files of the next level: those to read even if they are large, and the others.
func (search *inputSearch) wanted() (large []part, others []string) {
	for _, file := range search.installers {
		large = append(large, part{Entry: files.Entry{Path: file}})
	}
	for _, named := range search.next {
		file := search.sourceOf(named.path)
		if slices.Contains(settingsKinds, path.Ext(file)) {
			large = append(large, part{Entry: files.Entry{Path: file}})
		} else {
			others = append(others, file)
		}
	}
	return large, others
}

// advance takes the files that wanted has asked for.
func (search *inputSearch) advance(contents map[string]files.Content) {
	installers, level := search.installers, search.next
	search.installers, search.next = nil, nil
	for _, file := range installers {
		search.readDeclarations(contents[file].Text)
		search.readManifest(contents[file].Text)
	}
	pathsOf := map[string][]string{} // many services name the same files
	for _, named := range level {
		content := contents[search.sourceOf(named.path)]
		if !isText(content) {
			continue
		}
		if _, isKnown := pathsOf[named.path]; !isKnown {
			pathsOf[named.path] = plainPathsInFile(content.Text)
		}
		how := indirectly
		if named.depth == 0 && strings.HasPrefix(content.Text, "#!") {
			how = byProgram
		}
		search.add(namedPath{unit: named.unit, use: how, depth: named.depth + 1}, pathsOf[named.path])
	}
}

// inputs returns what the search has found, sorted. A file in /etc counts only if the unit or its own script names it.
func (search *inputSearch) inputs() []host.Watched {
	best := map[host.Watched]use{}
	for _, named := range search.found {
		in := host.Watched{Unit: named.unit, Path: named.path}
		best[in] = max(best[in], named.use)
	}
	var all []host.Watched
	for secret := range search.secrets {
		all = append(all, host.Watched{Unit: host.NoUnit, Kind: host.WatchedSecret, Path: secret})
	}
	for in, how := range best {
		switch {
		case search.isSecret(in.Path):
			in.Kind = host.WatchedSecret
		case how == bySystemd && strings.HasPrefix(in.Path, "/etc/"):
			in.Kind = host.WatchedFixedFile
		case how == byProgram && isInEtc(in.Path) && !strings.Contains(in.Path, "*"):
			in.Kind = host.WatchedFile
		default:
			continue
		}
		if search.system.canBeStale(in) {
			all = append(all, in)
		}
	}
	slices.SortFunc(all, host.Watched.Compare)
	return all
}

// outsideStore returns the paths that may be secrets of any tool, sorted.
func (search *inputSearch) outsideStore() (all []host.Watched) {
	store := path.Dir(search.system.Toplevel) + "/"
	for _, named := range search.found {
		if !strings.HasPrefix(named.path, store) && !host.InstallsSecrets(named.unit) {
			all = append(all, host.Watched{Unit: named.unit, Path: named.path})
		}
	}
	slices.SortFunc(all, host.Watched.Compare)
	return slices.Compact(all)
}

// canBeStale leaves out the inputs that no reading would report, so that hosts needn't watch them.
func (s *System) canBeStale(in host.Watched) bool {
	if in.Kind == host.WatchedSecret {
		return !host.InstallsSecrets(in.Unit)
	}
	settings := s.settingsOf(in.Unit)
	holdsNothing := settings.Last("Type") == "oneshot" && len(settings.Words("ExecStop", "ExecStopPost")) == 0
	return !holdsNothing && !host.IsRoutineUnit(in.Unit)
}

var (
	// pathWord matches a word that may be a path, behind the prefixes that systemd allows.
	pathWord = regexp.MustCompile(`[\w.@+*%$/-]+`)
	// knownPath matches a path without variables, and without specifiers other than that of an instance.
	knownPath = regexp.MustCompile(`^/(?:[^%$]|%i)+(?:[^/%$]|%i)$`)
)

// plainPathsIn returns the absolute paths in a line. They have no character that means something to a shell, except for a star.
func plainPathsIn(line string) (all []string) {
	if !strings.Contains(line, "/") {
		return nil
	}
	for _, word := range pathWord.FindAllString(line, -1) {
		word = strings.TrimLeft(word, "-@+")
		if file := "/" + strings.TrimLeft(word, "/"); strings.HasPrefix(word, "/") && knownPath.MatchString(file) {
			all = append(all, file)
		}
	}
	return all
}

// plainPathsInFile leaves out comments. In a file, %i is no specifier.
func plainPathsInFile(text string) (all []string) {
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			all = append(all, plainPathsIn(line)...)
		}
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(file string) bool { return strings.Contains(file, "%") })
}
