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
	// References has each path of some closures, with the paths that it refers to.
	References(ctx context.Context, toplevels []string) (map[string][]string, error)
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
	// scripts has the files that a command runs, or gives to a shell or another interpreter.
	scripts map[string]bool
	// container is the service that runs its machine; nil on the host.
	container *service
}

// machine is the host or one of its containers.
type machine struct {
	toplevel   string
	references map[string][]string
	tmpfiles   string
	services   []*service
}

// Place is a store with the systems to read there.
type Place struct {
	Store     Store
	Toplevels []string
}

// Read returns the services of systems, by toplevel. A file that several places have is read from the first.
func Read(ctx context.Context, places ...Place) (map[string]System, error) {
	systems, cache := map[string]System{}, files.NewCache()
	for _, at := range places {
		r := reader{cache, at.Store, map[string]*machine{}}
		if err := r.readMachines(ctx, at.Toplevels); err != nil {
			return nil, err
		}
		for _, toplevel := range slices.Compact(slices.Sorted(slices.Values(at.Toplevels))) {
			systems[toplevel] = System{}
			if err := r.addServices(systems[toplevel], toplevel, nil); err != nil {
				return nil, err
			}
		}
	}
	return systems, nil
}

type reader struct {
	files.Cache
	store    Store
	machines map[string]*machine
}

// readMachines asks about all systems and their containers at once, so that more of them take no more exchanges.
func (r reader) readMachines(ctx context.Context, toplevels []string) error {
	if len(toplevels) == 0 {
		return nil
	}
	references, err := r.store.References(ctx, toplevels)
	if err != nil {
		return err
	}
	for p := range references {
		if isSystem(p) || slices.Contains(toplevels, p) {
			r.machines[p] = &machine{toplevel: p, references: references}
		}
	}
	if err := r.readUnits(ctx); err != nil {
		return err
	}
	return r.readScripts(ctx)
}

// addServices adds those of a machine and of its containers.
func (r reader) addServices(all System, toplevel string, container *service) error {
	if !r.Contents[toplevel+unitsDir].Folder {
		return errors.New("found no units in " + toplevel)
	}
	for _, shared := range r.machines[toplevel].services {
		s := *shared // several containers may run the same system
		s.container = container
		guests := slices.DeleteFunc(s.reach(s.roots, isGenerated), func(p string) bool { return !isSystem(p) || p == toplevel })
		if len(guests) == 0 {
			s.programs = s.findPrograms()
			all[s.qualify(s.name)] = &s
		}
		for _, guest := range guests {
			if err := r.addServices(all, guest, &s); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *service) qualify(name string) string {
	if s.container == nil {
		return name
	}
	return s.container.qualify(s.container.name) + "/" + name
}

const unitsDir, quadletDir, tmpfilesDir = "/etc/systemd/system", "/etc/containers/systemd", "/etc/tmpfiles.d"

var (
	// serviceFile matches a service, a container of Podman's Quadlet, or a drop-in of either.
	serviceFile = regexp.MustCompile(`^/([^/]+)\.(?:service|container)(?:\.d/[^/]+\.conf)?$`)
	// baseService matches the services of NixOS itself.
	baseService = regexp.MustCompile(`^(?:(?:systemd|dbus|sshd|nixos|network|NetworkManager|logrotate|home-manager)\b.*|acme-(?:setup|.*\..*)|nix-(?:daemon@?|gc|optimise)|` +
		`container@|dhcpcd|firewall|nftables|nscd|resolvconf|polkit|userborn|linger-users|lastlog2-import|suid-sgid-wrappers|.*getty@?.*)$`)
)

func (r reader) readUnits(ctx context.Context) error {
	var dirs, folders, paths []string
	for toplevel := range r.machines {
		dirs = append(dirs, toplevel+unitsDir, toplevel+quadletDir, toplevel+tmpfilesDir)
	}
	if err := r.Read(ctx, r.store, dirs, files.MostText); err != nil {
		return err
	}
	for _, dir := range dirs {
		if c := r.Contents[dir]; c.Folder {
			folders = append(folders, c.Real)
		}
	}
	if err := r.List(ctx, r.store, folders); err != nil {
		return err
	}
	for _, m := range r.machines {
		r.eachFile(m, func(_, file string) { paths = append(paths, file) })
	}
	if err := r.Read(ctx, r.store, paths, files.MostText); err != nil {
		return err
	}
	for _, file := range paths {
		if c := r.Contents[file]; c.Real != "" && !c.Folder && !c.Whole {
			return errors.New(file + " is too large")
		}
	}
	for _, m := range r.machines {
		r.parseUnits(m)
	}
	return nil
}

// eachFile visits the unit files of a machine under their service's name, and its tmpfiles rules under [tmpfilesDir].
func (r reader) eachFile(m *machine, visit func(name, file string)) {
	for _, dir := range []string{unitsDir, quadletDir, tmpfilesDir} {
		folder := r.Contents[m.toplevel+dir].Real
		for _, e := range r.Listings[folder] {
			file := e.Path
			if path.IsAbs(e.Link) {
				file = e.Link
			}
			if dir == tmpfilesDir {
				visit(dir, file)
			} else if name := serviceFile.FindStringSubmatch(strings.TrimPrefix(e.Path, folder)); name != nil && !baseService.MatchString(name[1]) {
				visit(name[1], file)
			}
		}
	}
}

func (r reader) parseUnits(m *machine) {
	texts := map[string]string{}
	r.eachFile(m, func(name, file string) {
		if text := r.Contents[file].Text; text != "" { // a masked unit is no service
			texts[name] += text + "\n"
		}
	})
	m.tmpfiles = texts[tmpfilesDir]
	delete(texts, tmpfilesDir)
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		text := texts[name]
		if template, instance, _ := strings.Cut(name, "@"); instance != "" {
			text = strings.ReplaceAll(texts[template+"@"]+text, "%i", instance)
		}
		m.services = append(m.services, &service{
			machine: m, name: name, text: text, unit: units.Parse(text), named: map[string]files.Content{}, scripts: map[string]bool{},
		})
	}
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
func (r reader) readScripts(ctx context.Context) error {
	var pending []mention
	for _, m := range r.machines {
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
	}
	seen := map[mention]bool{}
	for range mostScripts {
		var paths []string
		for _, p := range pending {
			paths = append(paths, p.file)
		}
		if err := r.Read(ctx, r.store, paths, files.MostText); err != nil {
			return err
		}
		var next []mention
		for _, p := range pending {
			if !seen[p] {
				next = append(next, p.follow(r.Contents[p.file])...)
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
	case p.inCommand && (s.scripts[p.file] || strings.HasPrefix(c.Text, "#!") || path.Ext(c.Real) == ".sh"):
		s.scripts[p.file] = true
		return s.addCommands(c.Text)
	default:
		s.configs = append(s.configs, c.Text)
	}
	return nil
}

func isText(c files.Content) bool { return c.Whole && !strings.Contains(c.Text, "\x00") }

// searchPath matches the ways in which wrappers list all their dependencies.
var searchPath = regexp.MustCompile(`PATH=\S+|site\.addsitedir.*`)

// interpreted matches a call of a shell or another interpreter. Its group is the file after the options.
var interpreted = regexp.MustCompile(`(?:^|[\s/;"'])(?:(?:ba|da|z|k|a)?sh|source|\.|python[\d.]*|perl|ruby|node|php)["']?` +
	`(?:\s+["']?(?:-\w*o\s+\w+|-\S+))*\s+["']?(/[\w+.@/-]+)`)

// firstWord matches the program of a command, behind the prefixes that systemd allows.
var firstWord = regexp.MustCompile(`^\s*(?:exec\s+)?["']?[-@+!:]*(/[\w+.@/-]+)`)

func (s *service) addCommands(script string) (named []mention) {
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		line = searchPath.ReplaceAllString(line, "")
		s.commands = append(s.commands, line)
		for _, file := range s.filesIn(strings.Join(slices.Concat(captures(firstWord, line), captures(interpreted, line)), " ")) {
			s.scripts[file] = true
		}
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
