package system

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Path is a file or a folder that a service names or may use.
type Path struct {
	// Path is where the host has it.
	Path string
	// Place says where the service names it, such as the key of a setting. It is empty if it doesn't.
	Place string
	Certainty
	// Expendable is set if something says that it has logs, caches, keys or the like. It is then never [Certain].
	Expendable bool
	// Volatile is set if a NixOS container has it in an ephemeral root or on a tmpfs, so that each restart empties it.
	Volatile bool
}

// Certainty says how sure we are that a path has the data of its service.
type Certainty int

const (
	// Named is for a path that the service may only read.
	Named Certainty = iota
	// Guessed is for one that may be compiled in. It counts only if the host has files there.
	Guessed
	// Likely is enough for an upgrade, which takes a doubt for yes.
	Likely
	// Certain is what a danger needs.
	Certain
)

// StateRoot is where systemd makes the state folders of services.
const StateRoot = "/var/lib"

// Private returns where systemd keeps a state folder for a DynamicUser. Any other folder stays as it is.
func Private(folder string) string {
	i := strings.LastIndex(folder, StateRoot+"/")
	if i < 0 || strings.HasPrefix(folder[i:], StateRoot+"/private/") {
		return folder
	}
	return folder[:i] + StateRoot + "/private" + folder[i+len(StateRoot):]
}

// IsPrivate reports whether a folder is only systemd's link to the state of this service.
func (s *Service) IsPrivate(folder string) bool {
	return s.Settings.Flag("DynamicUser") && slices.ContainsFunc(s.Data, func(p Path) bool { return p.Path == folder && p.Place == statePlace })
}

// IsDisposable reports whether a folder is for files that nobody would miss, or that the system makes again.
func IsDisposable(folder string) bool {
	roots := []string{
		"/tmp", "/run", "/dev", "/proc", "/sys", "/bin", "/usr", "/var/run", "/var/log", "/var/empty", "/var/lib/systemd", "/var/lib/nfs",
		"/nix/store", "/nix/var/nix/builds",
	}
	isCache := func(name string) bool { return name == "cache" || name == ".cache" || name == "tmp" }
	return slices.ContainsFunc(roots, func(root string) bool { return IsWithin(folder, root) }) || slices.ContainsFunc(strings.Split(folder, "/"), isCache)
}

// Folders returns the paths that are at least so certain.
func (s *Service) Folders(least Certainty) (all []string) {
	for _, p := range s.Data {
		if p.Certainty >= least && !slices.Contains(all, p.Path) {
			all = append(all, p.Path)
		}
	}
	return all
}

var (
	databaseUnit    = regexp.MustCompile(`^(?:postgres|pgbouncer|mysql|mariadb|mongodb|ferretdb|redis|valkey|couchdb|clickhouse|cockroachdb|influxdb|elasticsearch|opensearch|etcd)`)
	databaseSetting = regexp.MustCompile(`(?i)(?:postgres(?:ql)?|mysql|mongodb|redis|sqlite3?)(?:\+\w+)?://|jdbc:|/run/(?:postgresql|mysqld)|\bpg(?:host|database)|` +
		`(?:db|database|postgres|mysql)[_.-]*(?:url|uri|host|name|type)`)
)

// KeepsData reports whether its files show that it keeps data, or hide whether it does.
func (s *Service) KeepsData() bool {
	hasFolder := len(s.Folders(Likely)) > 0 || len(s.Settings["StateDirectory"]) > 0
	if hasFolder || s.isExporter() {
		return hasFolder
	}
	text := s.Text()
	hidesSettings := strings.Contains(text, "EnvironmentFile=") || strings.Contains(text, "--env-file") || s.isPHPPool() || s.usesCompose()
	return s.UsesDatabase() || hidesSettings
}

// UsesDatabase reports whether it waits for a database or names one, and doesn't just read it.
func (s *Service) UsesDatabase() bool {
	waits := slices.ContainsFunc(s.Settings.Words("After", "Requires", "Wants", "BindsTo"), databaseUnit.MatchString)
	return !s.isExporter() && (waits || databaseSetting.MatchString(s.Text()))
}

// isExporter reports whether the service only reads the folders and databases that it names.
func (s *Service) isExporter() bool { return strings.Contains(s.name, "exporter") }

// Text returns its unit, scripts and configuration files.
func (s *Service) Text() string {
	return strings.Join(slices.Concat([]string{s.text}, s.configs, s.commands), "\n")
}

// findData returns the paths of a service. A unit of users has its own for each of them.
func (s *Service) findData() (all []Path) {
	if !s.IsUsers {
		all = s.pathsFor("/root", StateRoot)
	}
	for _, user := range slices.Sorted(maps.Keys(s.Homes)) {
		home, only := s.Homes[user], s.Settings.Last("ConditionUser")
		if s.IsUsers && (only == user || (s.Homes[only] == "" && isPersonal(home))) {
			for _, p := range s.pathsFor(home, home+"/.local/state") {
				p.Place = strings.TrimSuffix(user+":"+p.Place, user+":")
				all = append(all, p)
			}
		}
	}
	if s.Container == nil {
		return all
	}
	if !s.Container.isNspawn() { // a virtual machine has its files in those of its service
		return slices.Clone(s.Container.Data)
	}
	for i := range all {
		all[i].Volatile = s.Container.forgets(all[i].Path)
		all[i].Path = s.Container.onHost(all[i].Path)
	}
	return all
}

// isPersonal reports whether a folder is the home of a person.
func isPersonal(folder string) bool { return folder == "/root" || path.Dir(folder) == "/home" }

// pathsFor returns the paths as the service sees them, given what systemd's %h and %S stand for.
func (s *Service) pathsFor(home, stateRoot string) (all []Path) {
	var states []string
	for _, state := range s.Settings.Words("StateDirectory") {
		name, _, _ := strings.Cut(unquoted.Replace(state), ":")
		states = append(states, path.Join(stateRoot, name))
		all = append(all, Path{Path: states[len(states)-1], Place: statePlace}, Path{Path: Private(states[len(states)-1]), Certainty: Guessed})
	}
	state := append(states, "$")[0]
	specifiers := strings.NewReplacer("%S", stateRoot, "%h", home, "%D", home+"/.local/share", "%N", s.name, "$STATE_DIRECTORY", state, "${STATE_DIRECTORY}", state)
	var settings []string
	for _, key := range slices.Sorted(maps.Keys(s.Settings)) {
		for _, value := range s.Settings[key] {
			if key != "Description" && key != "Documentation" {
				settings = append(settings, key+"="+value)
			}
		}
	}
	for _, text := range slices.Concat([]string{strings.Join(slices.Concat(settings, s.commands), "\n")}, s.configs) {
		all = append(all, pathsIn(specifiers.Replace(text))...)
	}
	if user := s.user(); user != "" && user != "root" {
		all = append(all, Path{Path: s.Homes[user], Place: "home"})
		for _, rule := range s.Tmpfiles {
			if rule.User == user {
				all = append(all, Path{Path: rule.Path, Place: ownedPlace})
			}
		}
	}
	if s.isNspawn() {
		all = append(all, Path{Path: s.guestRoot(), Certainty: Guessed})
	}
	for _, v := range s.volumes() {
		all = append(all, Path{Path: specifiers.Replace(v.Path), Place: v.Place})
	}
	if !s.isConfined() && !s.isExporter() && !s.IsUsers {
		all = append(all, Path{Path: path.Join(StateRoot, s.name), Certainty: Guessed})
		for _, p := range s.Programs {
			if p.Role == Own {
				all = append(all, Path{Path: path.Join(StateRoot, p.Name), Certainty: Guessed})
			}
		}
	}
	return s.rate(all)
}

var poolUser = regexp.MustCompile(`(?m)^user = (\S+)$`)

// user is the one that the service works as. A PHP pool starts as root, and its own settings name the user.
func (s *Service) user() string {
	if s.isPHPPool() {
		if m := poolUser.FindStringSubmatch(s.Text()); m != nil {
			return m[1]
		}
	}
	return s.Settings.Last("User")
}

// isConfined reports whether systemd lets the service write only where its unit says so.
func (s *Service) isConfined() bool {
	return s.Settings.Flag("DynamicUser") || s.Settings.Last("ProtectSystem") == "strict"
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

// names reports whether the service has a path in some place, with at least some certainty.
func (s *Service) names(file string, least Certainty) bool {
	return slices.ContainsFunc(s.Data, func(p Path) bool { return p.Path == file && p.Place != "" && p.Certainty >= least })
}
