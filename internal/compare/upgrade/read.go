package upgrade

import (
	"context"
	"errors"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// Store is a Nix store that has a system.
type Store interface {
	files.Store
	// References has each path of a closure, with the paths that it refers to.
	References(ctx context.Context, toplevel string) (map[string][]string, error)
}

// System has the services of a system and of its containers, by [Upgrade.Service].
type System map[string]*service

type service struct {
	*machine
	name, text string
	unit       units.Settings
	// commands are the lines that the unit and its scripts run, and configs the other files that it names.
	commands, configs []string
	// named has the files in the commands, and roots the store paths of all that the unit leads to.
	named    map[string]files.Content
	roots    []string
	programs []program
}

// machine is the host or one of its containers.
type machine struct {
	toplevel   string
	references map[string][]string
	tmpfiles   string
	services   []*service
	// container is the service that runs it; nil for the host.
	container *service
}

// Reader reads systems. It asks for a file that several of them share only once.
type Reader struct{ contents map[string]files.Content }

// Read returns the services of a system.
func (r *Reader) Read(ctx context.Context, store Store, toplevel string) (System, error) {
	if r.contents == nil {
		r.contents = map[string]files.Content{}
	}
	references, err := store.References(ctx, toplevel)
	if err != nil {
		return nil, err
	}
	all := System{}
	return all, r.addMachine(ctx, store, &machine{toplevel: toplevel, references: references}, all)
}

func (r *Reader) addMachine(ctx context.Context, store Store, m *machine, all System) error {
	if err := r.readUnits(ctx, store, m); err != nil {
		return err
	}
	if err := r.readScripts(ctx, store, m); err != nil {
		return err
	}
	for _, s := range m.services {
		guests := slices.DeleteFunc(m.reach(s.roots, isGenerated), func(p string) bool { return !isSystem(p) || p == m.toplevel })
		if len(guests) == 0 {
			s.programs = s.findPrograms()
			all[m.qualify(s.name)] = s
		}
		for _, guest := range guests {
			if err := r.addMachine(ctx, store, &machine{toplevel: guest, references: m.references, container: s}, all); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *machine) qualify(name string) string {
	if m.container == nil {
		return name
	}
	return m.container.qualify(m.container.name) + "/" + name
}

var (
	// serviceFile matches a service, a container of Podman's Quadlet, or a drop-in of either.
	serviceFile = regexp.MustCompile(`^/([^/]+)\.(?:service|container)(?:\.d/[^/]+\.conf)?$`)
	// baseService matches the services of NixOS itself.
	baseService = regexp.MustCompile(`^(?:(?:systemd|dbus|sshd|nixos|network|NetworkManager|logrotate|home-manager)\b.*|acme-(?:setup|.*\..*)|nix-(?:daemon@?|gc|optimise)|` +
		`container@|dhcpcd|firewall|nftables|nscd|resolvconf|polkit|userborn|linger-users|lastlog2-import|suid-sgid-wrappers|.*getty@?.*)$`)
)

func (r *Reader) readUnits(ctx context.Context, store Store, m *machine) error {
	const unitsDir, quadletDir, tmpfilesDir = "/etc/systemd/system", "/etc/containers/systemd", "/etc/tmpfiles.d"
	dirs := []string{m.toplevel + unitsDir, m.toplevel + quadletDir, m.toplevel + tmpfilesDir}
	if err := r.read(ctx, store, dirs); err != nil {
		return err
	}
	if !r.contents[dirs[0]].Folder {
		return errors.New("found no units in " + m.toplevel)
	}
	var folders []files.Folder
	for _, dir := range dirs {
		if c := r.contents[dir]; c.Folder {
			folders = append(folders, files.Folder{Path: c.Real})
		}
	}
	listings, err := store.List(ctx, folders)
	if err != nil {
		return err
	}
	parts := map[string][]string{}
	for i, listing := range listings {
		if len(listing) == 0 {
			return errors.New("could not list " + folders[i].Path)
		}
		slices.SortFunc(listing, func(a, b files.Entry) int { return strings.Compare(a.Path, b.Path) }) // a unit before its drop-ins
		for _, e := range listing {
			file := e.Path
			if path.IsAbs(e.Link) {
				file = e.Link
			}
			if folders[i].Path == r.contents[m.toplevel+tmpfilesDir].Real {
				parts[tmpfilesDir] = append(parts[tmpfilesDir], file)
			} else if name := serviceFile.FindStringSubmatch(strings.TrimPrefix(e.Path, folders[i].Path)); name != nil && !baseService.MatchString(name[1]) {
				parts[name[1]] = append(parts[name[1]], file)
			}
		}
	}
	if err := r.read(ctx, store, slices.Concat(slices.Collect(maps.Values(parts))...)); err != nil {
		return err
	}
	texts := map[string]string{}
	for name, paths := range parts {
		for _, file := range paths {
			c := r.contents[file]
			if c.Real != "" && !c.Folder && !c.Whole {
				return errors.New(file + " is too large")
			}
			texts[name] += c.Text + "\n"
		}
	}
	m.tmpfiles = texts[tmpfilesDir]
	delete(texts, tmpfilesDir)
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		text := texts[name]
		if template, instance, _ := strings.Cut(name, "@"); instance != "" {
			text = strings.ReplaceAll(texts[template+"@"]+text, "%i", instance)
		}
		m.services = append(m.services, &service{machine: m, name: name, text: text, unit: units.Parse(text), named: map[string]files.Content{}})
	}
	return nil
}

// mention is a file that a service leads to.
type mention struct {
	by        *service
	file      string
	inCommand bool
}

// mostScripts bounds a chain of scripts that call each other. The references of the store still show what lies beyond.
const mostScripts = 4

// readScripts follows the commands of all services through their scripts, with one question for each level.
func (r *Reader) readScripts(ctx context.Context, store Store, m *machine) error {
	var pending []mention
	for _, s := range m.services {
		commands := s.unit.Values("Service", "ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost", "WorkingDirectory")
		pending = append(pending, s.addCommands(strings.Join(commands, "\n"))...)
		for _, file := range m.filesIn(s.text) {
			s.roots = append(s.roots, m.root(file))
			if !packages.IsPackage(m.root(file)) {
				pending = append(pending, mention{s, file, false})
			}
		}
	}
	seen := map[mention]bool{}
	for range mostScripts {
		var paths []string
		for _, p := range pending {
			paths = append(paths, p.file)
		}
		if err := r.read(ctx, store, paths); err != nil {
			return err
		}
		var next []mention
		for _, p := range pending {
			if !seen[p] {
				next = append(next, p.follow(r.contents[p.file])...)
			}
			seen[p] = true
		}
		pending = next
	}
	return nil
}

// follow adds a file to its service, and returns the files that it names if it is a script.
func (p mention) follow(c files.Content) []mention {
	s := p.by
	if c.Real == "" {
		c.Real = p.file
	}
	s.roots = append(s.roots, s.root(c.Real))
	if p.inCommand {
		s.named[p.file] = c
	}
	switch {
	case !isText(c):
	case p.inCommand && (strings.HasPrefix(c.Text, "#!") || path.Ext(c.Real) == ".sh"):
		return s.addCommands(c.Text)
	default:
		s.configs = append(s.configs, c.Text)
	}
	return nil
}

func isText(c files.Content) bool { return c.Whole && !strings.Contains(c.Text, "\x00") }

// searchPath matches the ways in which wrappers list all their dependencies.
var searchPath = regexp.MustCompile(`PATH=\S+|site\.addsitedir.*`)

func (s *service) addCommands(script string) (named []mention) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		line = searchPath.ReplaceAllString(line, "")
		s.commands = append(s.commands, line)
		for _, file := range s.filesIn(line) {
			if !s.isTool(s.root(file)) {
				named = append(named, mention{s, file, true})
			}
		}
	}
	return named
}

var absolutePath = regexp.MustCompile(`/[\w+.@/-]+`)

// filesIn returns the files of the system that a text names, also by way of /etc and /run/current-system.
func (m *machine) filesIn(text string) (all []string) {
	for _, file := range absolutePath.FindAllString(text, -1) {
		file = path.Clean(file)
		if rest, isCurrent := strings.CutPrefix(file, "/run/current-system/"); isCurrent || strings.HasPrefix(file, "/etc/") {
			file = path.Join(m.toplevel, rest)
		}
		if m.root(file) != "" {
			all = append(all, file)
		}
	}
	return all
}

// root returns the store path that contains a file; empty if the closure has none.
func (m *machine) root(file string) string {
	dir := path.Dir(m.toplevel) + "/"
	name, _, _ := strings.Cut(strings.TrimPrefix(file, dir), "/")
	if _, ok := m.references[dir+name]; !ok {
		return ""
	}
	return dir + name
}

func (r *Reader) read(ctx context.Context, store Store, paths []string) error {
	paths = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(paths))), func(file string) bool {
		_, known := r.contents[file]
		return known
	})
	if len(paths) == 0 {
		return nil
	}
	contents, err := store.Read(ctx, paths, files.MostText)
	for i, c := range contents {
		r.contents[paths[i]] = c
	}
	return err
}
