package system

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// Program is a package or a container image.
type Program struct {
	Name, Version string
	Role          Role
	// Code is the store path, if the package is the service's own code, or the digest of an image. References lists what
	// that path refers to.
	Code, References string
}

// Is reports whether both have the same name and version.
func (p Program) Is(other Program) bool { return p.Name == other.Name && p.Version == other.Version }

// Role says why a package counts as a service's program, the best evidence first.
type Role int

const (
	// Own is a package that the service is named after, or its container image.
	Own Role = iota
	// Called is named by one of its commands.
	Called
	// Nearby is in its PATH, its environment or its settings.
	Nearby
)

var (
	// tool matches the packages that scripts of all kinds use, and that know nothing about the format of a service's data.
	tool = regexp.MustCompile(`^(?:bash|dash|busybox|coreutils|uutils-coreutils|findutils|diffutils|gnugrep|gnused|gnutar|gawk|gzip|xz|zstd|glibc|getent|gcc|` +
		`systemd|util-linux|shadow|sudo|procps|acl|kmod|iproute2|iptables|tzdata|nss-cacert|openssl|openssh|curl|git|rsync|jq|yq|envsubst|gettext|` +
		`replace-secret|flock|file|db|nix|docker|podman)(?:-(?:interactive|minimal|full|locales|glibc|go|compose))?$`)
	// interpreter matches the packages that run other programs.
	interpreter = regexp.MustCompile(`^(?:python3?|perl|php|ruby|nodejs|openjdk|temurin|zulu|erlang|elixir|lua|luajit|dotnet|aspnetcore|` +
		`bun|deno|uwsgi|gunicorn|uvicorn|frankenphp|apache-tomcat)(?:-|$)`)
	// language is the prefix of a package such as python3.13-django.
	language = regexp.MustCompile(`^(?:python|perl|ruby|lua)\d[\d.]*-`)
	// bundle matches the names that nixpkgs gives to a package together with others.
	bundle = regexp.MustCompile(`-(?:env|wrapped|wrapper|with|and)\b.*`)
	code   = regexp.MustCompile(`\.(?:py|[cm]?js|jar|rb|pl|dll)$`)
	word   = regexp.MustCompile(`[\w-]+`)
	// release matches the versions of packages, and not the number in a name such as mosquitto-acl-0.
	release      = regexp.MustCompile(`^\d+(?:\.\d|-unstable-|-\d\d-\d\d)`)
	settingsName = regexp.MustCompile(`[-._](?:conf|config|configuration|settings|etc|rules|provisioning)(?:$|[-._])`)
)

func nameOf(storePath string) string {
	name, _ := packages.Split(storePath)
	return language.ReplaceAllString(name, "")
}

func isSystem(storePath string) bool {
	return strings.HasPrefix(nameOf(storePath)+"-", "nixos-system-")
}

// isGenerated reports whether a store path is a script or a configuration file. The set of all installed packages is neither.
func isGenerated(storePath string) bool {
	return !packages.IsPackage(storePath) && !isSystem(storePath) && !slices.Contains([]string{"system-path", "etc"}, nameOf(storePath))
}

func isBundle(storePath string) bool {
	return packages.IsPackage(storePath) && bundle.MatchString(path.Base(storePath))
}

func (s *Service) isTool(storePath string) bool {
	name := nameOf(storePath)
	return name != s.name && tool.MatchString(name)
}

// IsNamesake pairs forgejo-lts with forgejo-dump, and homeassistant with home-assistant.
func IsNamesake(program, service string) bool {
	words := func(name string) []string {
		return strings.FieldsFunc(strings.ToLower(path.Base(name)), func(r rune) bool { return strings.ContainsRune("-_@", r) })
	}
	p, s := words(program), words(service)
	return len(p) > 0 && (slices.Contains(s, p[0]) || strings.Join(p, "") == strings.Join(s, ""))
}

// reach returns some store paths, and all that they refer to by way of paths that open accepts.
func (m *machine) reach(from []string, open func(storePath string) bool) []string {
	return lists.Reach(lists.Without(from, []string{""}), func(p string) []string {
		if !open(p) {
			return nil
		}
		return m.references[p]
	})
}

// findPrograms returns all that may decide the format of the service's data, the most important first.
func (s *Service) findPrograms() []Program {
	namesakes := func(from []string) []Program {
		closure := s.reach(from, func(p string) bool { return isGenerated(p) || (packages.IsPackage(p) && !s.isTool(p)) })
		return s.programsOf(slices.DeleteFunc(closure, func(p string) bool { return !IsNamesake(nameOf(p), s.name) }), Own)
	}
	all := append(s.imagePrograms(), namesakes(s.roots)...)
	roots := s.roots
	if len(all) == 0 && s.isPHPPool() { // only the web server knows what the pool runs
		all = namesakes(s.rootsOfAll())
		roots = slices.Concat(roots, s.documentRoots())
	}
	hasOwn := len(all) > 0

	var named []string
	for file, c := range s.named {
		root := s.root(c.Real)
		named = append(named, root, s.root(file))
		isBinary := c.Size > 0 && !c.Folder && !isText(c) && strings.Contains(c.Real, "bin/")
		isSource := (c.Real != root && code.MatchString(c.Real)) || (c.Folder && nameOf(root) == "source")
		if !hasOwn && isGenerated(root) && (isBinary || isSource) {
			all = append(all, unversioned(root))
		}
	}
	hasPlugins := func(p string) bool { return isBundle(p) && !interpreter.MatchString(nameOf(p)) }
	all = append(all, s.programsOf(s.reach(named, hasPlugins), Called)...)

	words := word.FindAllString(absolutePath.ReplaceAllString(strings.Join(s.commands, " "), ""), -1)
	for _, p := range s.programsOf(s.reach(roots, func(p string) bool { return isGenerated(p) || isBundle(p) }), Nearby) {
		if !hasOwn || slices.Contains(words, p.Name) {
			all = append(all, p)
		}
	}
	for i, p := range all {
		if p.Role != Own && (hasOwn || p.Role != Called) {
			all[i].Code = ""
		}
	}
	slices.SortFunc(all, byImportance)
	return all
}

// programsOf returns the packages among store paths, other than tools and interpreters.
func (s *Service) programsOf(paths []string, r Role) (all []Program) {
	for _, p := range paths {
		if name := nameOf(p); packages.IsPackage(p) && !s.isTool(p) && !interpreter.MatchString(name) {
			_, version := packages.Split(p)
			found := Program{Name: bundle.ReplaceAllString(name, ""), Version: bundle.ReplaceAllString(version, ""), Role: r}
			if s.isCode(p) {
				others := slices.DeleteFunc(slices.Sorted(slices.Values(s.references[p])), func(other string) bool { return other == p })
				found.Code, found.References = p, strings.Join(others, " ")
			}
			all = append(all, found)
		}
	}
	return all
}

// isCode tells a program from what NixOS generates from settings under a name with a number in it.
func (s *Service) isCode(storePath string) bool {
	_, version := packages.Split(storePath)
	isSettingsFile := isText(s.named[storePath]) && !s.scripts[storePath]
	return release.MatchString(version) && !settingsName.MatchString(path.Base(storePath)) && !isBundle(storePath) && !isSettingsFile
}

// ShortHash stands for the version of a store path that has none.
func ShortHash(storePath string) string {
	hash, _, _ := strings.Cut(path.Base(storePath), "-")
	return "#" + hash[:min(len(hash), 7)]
}

// unversioned describes a program whose every rebuild may be a new version.
func unversioned(storePath string) Program {
	_, name, _ := strings.Cut(path.Base(storePath), "-")
	return Program{Name: name, Version: ShortHash(storePath), Role: Called}
}

func (s *Service) isPHPPool() bool {
	return slices.ContainsFunc(s.commands, func(line string) bool { return strings.Contains(line, "bin/php-fpm") })
}

// rootsIn returns the store paths that a text names.
func (m *machine) rootsIn(text string) []string { return lists.Map(m.filesIn(text), m.root) }

func (m *machine) rootsOfAll() []string {
	all := []string{}
	for _, rule := range m.Tmpfiles {
		all = append(all, m.rootsIn(rule.Argument)...)
	}
	for _, s := range m.own {
		all = append(all, s.roots...)
	}
	return all
}

// documentRoot matches the directives of nginx, Caddy and Apache that lead to a PHP application.
var documentRoot = regexp.MustCompile(`(?:[rR]oot|[aA]lias|SCRIPT_FILENAME) .*`)

func (m *machine) documentRoots() (all []string) {
	for _, s := range m.own {
		directives := documentRoot.FindAllString(strings.Join(s.configs, "\n"), -1)
		all = append(all, m.rootsIn(strings.Join(directives, "\n"))...)
	}
	return all
}

// byImportance puts nextcloud before nextcloud-app-calendar.
func byImportance(a, b Program) int {
	return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Version, b.Version))
}

// Starts reports whether ExecStart names a package, or a script there ends with it.
func (s *Service) Starts(name, version string) bool {
	command := s.Settings.Last("ExecStart")
	for range mostScripts {
		if strings.Contains(command, name+"-"+version) {
			return true
		}
		var next string
		for _, file := range s.filesIn(command) {
			if s.scripts[file] {
				next += lastCommands(s.named[file].Text)
			}
		}
		command = next
	}
	return false
}

var execLine = regexp.MustCompile(`(?:^|[;&|]|then|else)\s*exec\s`)

// lastCommands returns the lines with which a script may end: its last one, and each that replaces it by another program.
func lastCommands(script string) string {
	var execs, last string
	for line := range strings.Lines(strings.ReplaceAll(script, "\\\n", " ")) {
		if trimmed := strings.TrimSpace(line); trimmed == "" || trimmed[0] == '#' {
			continue
		}
		last = line
		if execLine.MatchString(line) {
			execs += line
		}
	}
	return execs + last + "\n"
}

// Libc returns the version of the glibc that the service's most important program refers to; empty if there is none.
func (s *Service) Libc() string {
	if len(s.Programs) == 0 {
		return ""
	}
	isProgram := func(p string) bool { return bundle.ReplaceAllString(nameOf(p), "") == s.Programs[0].Name }
	reached := s.reach(s.roots, func(p string) bool { return isGenerated(p) || isProgram(p) })
	for _, program := range lists.Filter(reached, isProgram) {
		for _, p := range s.references[program] {
			if name, version := packages.Split(p); name == "glibc" {
				return version
			}
		}
	}
	return ""
}
