package upgrade

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// storage says where a service may keep data.
type storage struct {
	// kept is set if its files show that it keeps data, or hide whether it does. Otherwise folders has only a guess.
	kept    bool
	folders []string
}

var (
	databaseUnit    = regexp.MustCompile(`^(?:postgres|pgbouncer|mysql|mariadb|mongodb|ferretdb|redis|valkey|couchdb|clickhouse|cockroachdb|influxdb|elasticsearch|opensearch|etcd)`)
	databaseSetting = regexp.MustCompile(`(?i)(?:postgres(?:ql)?|mysql|mongodb|redis|sqlite3?)(?:\+\w+)?://|jdbc:|/run/(?:postgresql|mysqld)|\bpg(?:host|database)|` +
		`(?:db|database|postgres|mysql)[_.-]*(?:url|uri|host|name|type)`)
	// dataPath matches a path in one of the usual places for data, and dataOption any that a setting calls so.
	dataPath   = regexp.MustCompile(`[\s="':](/(?:var/(?:lib|db|spool|mail|www)|srv|data|home|mnt|opt|persist)/[\w.@/-]+)`)
	dataOption = regexp.MustCompile(`(?i)(?:data|state|storage|db)[-_.]?(?:dir|directory|root|folder|path)?["']?[=: ]+["']?(/[\w.@/-]+)`)
	volume     = regexp.MustCompile(`(?:\s-v\s|--volume[= ]|--mount[= ]\S*(?:src|source)=|Volume=|--bind=)\s*["']?([^\s"':,]+)`)
	disposable = regexp.MustCompile(`^/(?:$|(?:run|tmp|dev|proc|sys|etc|nix/store|var/(?:run|tmp|log|cache|empty|lib/acme))(?:/|$))`)
)

func (s *service) data() (d storage) {
	text := strings.Join(slices.Concat([]string{s.text}, s.commands, s.configs), "\n")
	for _, state := range s.unit.Words("Service", "StateDirectory") {
		name, _, _ := strings.Cut(strings.Trim(state, `"`), ":")
		d.folders = append(d.folders, "/var/lib/"+name, "/var/lib/private/"+name)
	}
	if strings.Contains(s.name, "exporter") { // it only reads the folders and databases that it names
		return storage{kept: len(d.folders) > 0, folders: s.onHost(d.folders)}
	}
	d.folders = append(d.folders, s.unit.Words("Service", "ReadWritePaths", "ReadWriteDirectories", "BindPaths")...)
	isConfined := s.unit.Flag("Service", "DynamicUser") || slices.Contains(s.unit.Values("Service", "ProtectSystem"), "strict")
	if !isConfined {
		d.folders = slices.Concat(d.folders, s.unit.Values("Service", "WorkingDirectory"), s.ownedFolders(), captures(dataPath, text), captures(dataOption, text))
	}
	if len(s.images()) > 0 {
		for _, source := range captures(volume, text) {
			if path.IsAbs(source) {
				d.folders = append(d.folders, source)
			} else {
				d.folders = append(d.folders, "/var/lib/docker/volumes/"+source, "/var/lib/containers/storage/volumes/"+source)
			}
		}
	}
	d.folders = s.lasting(d.folders)

	waitsForDatabase := slices.ContainsFunc(s.unit.Words("Unit", "After", "Requires", "Wants", "BindsTo"), databaseUnit.MatchString)
	hidesSettings := strings.Contains(text, "EnvironmentFile=") || strings.Contains(text, "--env-file") || s.isPHPPool() || s.usesCompose()
	d.kept = len(d.folders) > 0 || waitsForDatabase || databaseSetting.MatchString(text) || hidesSettings
	if !isConfined { // the path may be compiled in
		d.folders = append(d.folders, "/var/lib/"+s.name)
		for _, p := range s.programs {
			if p.role == own {
				d.folders = append(d.folders, "/var/lib/"+p.name)
			}
		}
	}
	d.folders = s.onHost(d.folders)
	return d
}

// lasting returns the folders in systemd's settings that outlive a service and that somebody would miss.
func (m *machine) lasting(settings []string) (folders []string) {
	for _, setting := range settings {
		folder, _, _ := strings.Cut(strings.Trim(setting, `"-+`), ":")
		folder = strings.Replace(folder, "%S", "/var/lib", 1)
		if before, _, found := strings.Cut(folder, "%"); found {
			folder = path.Dir(before)
		}
		if path.IsAbs(folder) && !disposable.MatchString(folder) && m.root(folder) == "" {
			folders = append(folders, folder)
		}
	}
	return folders
}

// ownedFolders are those that systemd-tmpfiles gives to the service's user.
func (s *service) ownedFolders() (all []string) {
	users := s.unit.Values("Service", "User")
	for rule := range strings.Lines(strings.NewReplacer(`'`, "", `"`, "").Replace(s.tmpfiles)) {
		if fields := strings.Fields(rule); len(fields) > 3 && fields[3] != "root" && slices.Contains(users, fields[3]) {
			all = append(all, fields[1])
		}
	}
	return all
}

// onHost returns where the host has a container's folders. Any of its bind mounts may provide them.
func (s *service) onHost(folders []string) []string {
	c := s.container
	if c == nil || len(folders) == 0 {
		return folders
	}
	name, isNspawn := strings.CutPrefix(c.name, "container@")
	if !isNspawn {
		return c.data().folders
	}
	all := c.lasting(captures(volume, strings.Join(c.configs, "\n")))
	for _, folder := range folders {
		all = append(all, "/var/lib/nixos-containers/"+name+folder, "/var/lib/containers/"+name+folder)
	}
	return c.onHost(all)
}

func captures(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}
