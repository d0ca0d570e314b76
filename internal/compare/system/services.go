package system

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// Service is a unit that runs a program.
type Service struct {
	// Name is the unit without ".service". That of a user looks like user/shop, and one in a container like container@db/postgresql.
	Name string
	Unit string
	// IsBase is set for NixOS's own services, whose programs and scripts are not read. IsUsers is set for a unit of users.
	IsBase, IsUsers bool
	// Container is the service that runs its machine; nil on the host.
	Container *Service
	Settings  units.Settings
	// Images are those that it runs as OCI containers.
	Images []string
	// Programs may decide the format of its data. The most important comes first.
	Programs []Program
	// Data has all paths outside of the store that it names or may use.
	Data []Path

	*machine
	name, text string
	// commands are the lines that the unit and its scripts run, and configs the other files that it names.
	commands, configs []string
	// named has the files in the commands, and roots the store paths of all that the unit leads to.
	named map[string]files.Content
	roots []string
	// scripts has the files that a command runs, or gives to a shell or another interpreter.
	scripts map[string]bool
}

// Title names the service in a message.
func (s *Service) Title() string {
	title := s.Unit
	if s.IsUsers {
		title = "the user unit " + title
	}
	if s.Container != nil {
		title += " in " + s.Container.Title()
	}
	return title
}

// Mentions reports whether its unit, scripts or configuration files contain a text.
func (s *Service) Mentions(text string) bool { return strings.Contains(s.Text(), text) }

// machine is the system of the host or of a container.
type machine = System

// baseService matches the services of NixOS itself.
var baseService = regexp.MustCompile(`^(?:(?:systemd|dbus|sshd|nixos|network|NetworkManager|logrotate|home-manager)\b.*|acme-(?:setup|.*\..*)|nix-(?:daemon@?|gc|optimise)|` +
	`container@|dhcpcd|firewall|nftables|nscd|resolvconf|polkit|userborn|linger-users|lastlog2-import|suid-sgid-wrappers|.*getty@?.*)$`)

// servicesIn returns the services or Quadlet containers of a folder. A template stands for its instances if no unit names one.
func (m *machine) servicesIn(folder units.Folder, isUsers bool) (all []*Service) {
	names := map[string]bool{}
	for name, u := range folder {
		names[name] = true
		for _, other := range append(units.Parse(folder.Text(name)).Words("Wants", "Requires", "BindsTo", "Upholds", "Unit"), strings.Fields(u.Wants+u.Requires)...) {
			if !strings.Contains(other, "%") {
				names[other] = true
			}
		}
	}
	for name := range maps.Clone(names) {
		if template, instance, _ := strings.Cut(name, "@"); instance != path.Ext(name) {
			delete(names, template+"@"+path.Ext(name))
		}
	}
	for _, unit := range slices.Sorted(maps.Keys(names)) {
		kind, text := path.Ext(unit), folder.Text(unit)
		if name := strings.TrimSuffix(unit, kind); (kind == ".service" || kind == ".container") && strings.TrimSpace(text) != "" {
			all = append(all, &Service{
				Unit: name + ".service", IsBase: baseService.MatchString(name), IsUsers: isUsers, Settings: units.Parse(text),
				machine: m, name: name, text: text, named: map[string]files.Content{}, scripts: map[string]bool{},
			})
		}
	}
	return all
}

// addServices adds those of a machine and of its containers.
func (host *System) addServices(machines map[string]*machine, m *machine, container *Service) {
	for _, shared := range m.own {
		s := *shared // several containers may run the same system
		s.Container, s.Name = container, s.name
		if s.IsUsers {
			s.Name = "user/" + s.Name
		}
		if container != nil {
			s.Name = container.Name + "/" + s.Name
		}
		guests := slices.DeleteFunc(s.reach(s.roots, isGenerated), func(p string) bool { return !isSystem(p) || p == m.Toplevel })
		if len(guests) == 0 && !s.IsBase {
			s.Images = s.findImages()
			s.Programs = s.findPrograms()
		}
		s.Data = s.findData()
		host.Services[s.Name] = &s
		for _, guest := range guests {
			host.addServices(machines, machines[guest], &s)
			for _, rule := range machines[guest].Tmpfiles {
				if IsDisposable(rule.Path) || !s.isNspawn() {
					continue
				}
				rule.Path = s.onHost(rule.Path)
				if path.IsAbs(rule.Argument) && !IsDisposable(rule.Argument) {
					rule.Argument = s.onHost(rule.Argument)
				}
				host.Tmpfiles = append(host.Tmpfiles, rule)
			}
		}
	}
}

// mention is a file that a service leads to.
type mention struct {
	by        *Service
	file      string
	inCommand bool
}

// mentions returns the files that the unit itself names.
func (s *Service) mentions() []mention {
	if s.IsBase {
		return nil
	}
	var commands []string
	for _, key := range []string{"ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost", "WorkingDirectory"} {
		commands = append(commands, s.Settings[key]...)
	}
	s.roots = s.rootsIn(s.text)
	return append(s.addCommands(strings.Join(commands, "\n")), s.generatedIn(s.text)...)
}

func (s *Service) generatedIn(text string) (all []mention) {
	for _, file := range s.filesIn(text) {
		if !packages.IsPackage(s.root(file)) {
			all = append(all, mention{s, file, false})
		}
	}
	return all
}

// follow adds a file to its service, and returns the files that it names in turn.
func (p mention) follow(c files.Content) []mention {
	s := p.by
	c.Real = cmp.Or(c.Real, p.file)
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
		return s.generatedIn(c.Text)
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

func (s *Service) addCommands(script string) (named []mention) {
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
			file = path.Join(m.Toplevel, rest)
		}
		if m.root(file) != "" {
			all = append(all, file)
		}
	}
	return all
}

// root returns the store path that contains a file; empty if the closure has none.
func (m *machine) root(file string) string {
	dir := path.Dir(m.Toplevel) + "/"
	name, _, _ := strings.Cut(strings.TrimPrefix(file, dir), "/")
	if _, ok := m.references[dir+name]; !ok {
		return ""
	}
	return dir + name
}

// RequiredServices returns the other services that start with one because it needs or wants them, without NixOS's own.
func (m *System) RequiredServices(name string) (all []string) {
	reached := lists.Reach([]string{name + ".service"}, func(unit string) []string {
		declared := units.Parse(m.Units.Text(unit)).Words("Requires", "Requisite", "BindsTo", "Wants")
		return append(declared, strings.Fields(m.Units[unit].Wants+" "+m.Units[unit].Requires)...)
	})
	for _, unit := range reached {
		if s := m.Services[strings.TrimSuffix(unit, ".service")]; s != nil && !s.IsBase && s.Name != name {
			all = append(all, s.Name)
		}
	}
	return all
}
