package system

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the paths in any kind of text, and tells by the words around them which have data.

// These places are not keys. The target of a volume follows volumePlace.
const statePlace, ownedPlace, volumePlace = "state_directory", "owned", "volume "

var (
	// token matches a word or a path, and heading what follows a word that opens a section of INI, TOML, YAML or JSON.
	token   = regexp.MustCompile(`(?:[\pL\pN_.@+%~/-]|\$\{?\w+\}?)+`)
	heading = regexp.MustCompile(`^["']?\s*(?:\]+\s*$|:\s*$|[:=]?\s*\{)`)
	// restOfQuote matches the rest of a quoted path with spaces.
	restOfQuote = regexp.MustCompile(`^((?:[:,]? \w[\w./-]*)+)["']`)
	// restOfName matches the rest of a path with a colon or a comma. In a list, another path or an option would follow those.
	restOfName = regexp.MustCompile(`^((?:[:,][\pL\pN][\pL\pN_.@+~/-]*)+)(?:["'\s;]|$)`)
	// listKey matches the keys whose values have several parts.
	listKey = regexp.MustCompile(`(?i)^(?:-v|-*(?:bind|volume|mount|tmpfs|device|temporaryfilesystem)\S*)$`)
	// followsPath matches the text before a later part of such a value.
	followsPath = regexp.MustCompile(`/[^\s"'=]*[:,]$`)
	// vagueKey matches the keys that say nothing without their section.
	vagueKey = regexp.MustCompile(`(?i)^(?:root_?)?(?:path|dir|directory|folder|location|file|filename|name|url)s?$`)
)

// pathsIn returns the absolute paths in a text, other than store paths. The place of each is the word before it, in snake case.
func pathsIn(text string) (all []Path) {
	var section, key string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "#") || !strings.ContainsAny(line, "/:[{") {
			continue
		}
		if isListItem := strings.HasPrefix(line, "- ") || line[0] == '"'; !isListItem {
			key = ""
		}
		for _, at := range token.FindAllStringIndex(line, -1) {
			word, rest := line[at[0]:at[1]], line[at[1]:]
			file := strings.TrimLeft(word, "-+@")
			isURL := strings.HasPrefix(rest, "://") || (strings.HasPrefix(word, "//") && !strings.HasPrefix(word, "///"))
			switch {
			case file == "" || isURL || StoreHash.MatchString(word):
			case path.IsAbs(file):
				isInList := listKey.MatchString(key) || followsPath.MatchString(line[:at[0]])
				if !isInList {
					file += strings.Join(captures(restOfName, rest), "")
				}
				all = append(all, Path{Path: file + strings.Join(captures(restOfQuote, rest), ""), Place: cmp.Or(snakeCase(key), "argument")})
				if strings.HasPrefix(key, "--") { // an option has only one value
					key = ""
				}
			case heading.MatchString(rest):
				section, key = word, word
			case vagueKey.MatchString(word):
				key = section + "_" + word
			default:
				key = word
			}
		}
	}
	return all
}

// words matches a text that has one of some words, also as the first part of one such as datadir.
func words(list string) *regexp.Regexp {
	return regexp.MustCompile(`(?:^|[^a-z])(?:` + list + `)s?(?:dir|directory|path|root|folder|file|[^a-z]|$)`)
}

var (
	dataWord = words(`(?:pg|app|meta)?data|state|db|database|storage|store|spool|repository|repositories|upload|home|work|working`)
	// expendableWord matches what can be made again or lives elsewhere too, and what a service only reads.
	expendableWord = words(`log|logging|cache|tmp|temp|backup|dump|download|incomplete|www|web|static|document|index|` +
		`key|cert|certificate|password|secret|token|credential|pid|socket|plugin|environment|read_only|inaccessible`)
	// usualPlace matches the folders in which people keep data, and ownFolder those that a service has to itself.
	usualPlace = regexp.MustCompile(`^/(?:var/(?:lib|db|spool|mail|www)|srv|data|home|mnt|opt|persist)/`)
	ownFolder  = regexp.MustCompile(`^/var/(?:lib|lib/private|db|spool)/[^/]+$`)
	// neverData matches the folders that belong to no single service, those of certificates, which are ordered again, and those
	// that are named after a hash of their settings, so that they start afresh.
	neverData    = regexp.MustCompile(`^/(?:var(?:/(?:lib|lib/private|db|spool))?|home|(?:etc|var/lib/acme)(?:/.*)?)?$|/[0-9a-f]{16,}(?:/|$)`)
	databaseFile = regexp.MustCompile(`\.(?:db|sqlite3?)$`)
)

// isDeclared reports whether the place itself says that a path has data.
func (p Path) isDeclared() bool {
	return !p.Expendable && (strings.HasPrefix(p.Place, volumePlace) || (dataWord.MatchString(p.Place) && !isPersonal(p.Path)))
}

// isCluster reports whether a path is the data folder of PostgreSQL.
func (p Path) isCluster() bool { return strings.HasSuffix(p.Place, "pgdata") }

// isWritable reports whether systemd or a container's engine lets the service write there.
func (p Path) isWritable() bool {
	return MatchesAny([]string{statePlace, "read_write_*", "bind_paths"}, p.Place) || strings.HasPrefix(p.Place, volumePlace)
}

// rate cleans paths, and decides how certain those with a place are.
func (s *Service) rate(found []Path) (all []Path) {
	expendable, declared := map[string]bool{}, map[string]bool{}
	for _, p := range found {
		if i := strings.IndexAny(p.Path, "%$"); i >= 0 { // the folder above stands for all that may be meant
			p.Path = path.Dir(p.Path[:i])
		}
		p.Path = path.Clean(p.Path)
		p.Expendable = expendableWord.MatchString(p.Place) || IsDisposable(p.Path) || neverData.MatchString(p.Path)
		expendable[p.Path] = expendable[p.Path] || p.Expendable
		declared[p.Path] = declared[p.Path] || p.isDeclared()
		if path.IsAbs(p.Path) && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	writable := slices.DeleteFunc(slices.Clone(all), func(p Path) bool { return !p.isWritable() })
	for i := range all {
		p := &all[i]
		p.Expendable = p.Expendable || (expendable[p.Path] && !declared[p.Path])
		if p.Place != "" && !IsDisposable(p.Path) && !neverData.MatchString(p.Path) {
			p.Certainty = s.certainty(*p, slices.ContainsFunc(writable, func(folder Path) bool { return IsWithin(p.Path, folder.Path) }))
		}
	}
	return all
}

func (s *Service) certainty(p Path, isWritable bool) Certainty {
	isOwn := p.Place == statePlace || strings.HasPrefix(p.Place, volumePlace)
	onlyReads := s.isExporter() || s.IsBase || s.isNspawn() || (s.isConfined() && !isWritable && !p.isDeclared())
	namesOthers := len(s.Images) > 0 || s.isBackup() // the paths inside a container, or those of other services
	looksLikeData := p.isDeclared() || ownFolder.MatchString(p.Path) || databaseFile.MatchString(p.Path) || (dataWord.MatchString(path.Base(p.Path)) && p.Place != ownedPlace)
	switch {
	case onlyReads && !isOwn:
		return Named
	case !p.Expendable && looksLikeData && (isOwn || !namesOthers):
		return Certain
	case isWritable || p.isDeclared() || p.Place == ownedPlace || usualPlace.MatchString(p.Path):
		return Likely
	}
	return Named
}

func (s *Service) isBackup() bool { return strings.Contains(s.name, "backup") }

// volume matches an argument of Docker, Podman or systemd-nspawn, or a line of Quadlet or Compose. Its groups are the source, the
// target and the options.
var volume = regexp.MustCompile(`(?m)(?:\s["']?(?:-v|--volume)["']?[=\s]+|Volume=|--bind=|^\s*- |"volumes":\s*\[|",)\s*["']?([/\w][^\s"':,]*)(?::(/[^\s"':,]*)(:[\w,]+)?)?` +
	`|--mount[= ]\S*?(?:src|source)=([^\s"',]+)\S*?(?:dst|target|destination)=([^\s"',]+)(\S*)`)

// volumes returns the folders of the host that a container can write to, and the one in which its engine keeps everything.
func (s *Service) volumes() (all []Path) {
	if len(s.Images) == 0 && !s.isNspawn() {
		return nil
	}
	text, engine := s.Text(), s.dockerRoot()
	volumes := engine + "/volumes/"
	if strings.Contains(text, "podman") || len(s.Settings["Image"]) > 0 {
		engine, volumes = "/var/lib/containers", "/var/lib/containers/storage/volumes/"
	}
	for _, m := range volume.FindAllStringSubmatch(text, -1) {
		source, target, options := s.expand(m[1]+m[4]), m[2]+m[5], m[3]+m[6]
		if target == "" && s.isNspawn() {
			target = source
		}
		if !path.IsAbs(source) && source[0] != '%' {
			source = volumes + source + "/_data"
		}
		isReadOnly := slices.ContainsFunc(word.FindAllString(options, -1), func(option string) bool { return option == "ro" || option == "readonly" })
		if path.IsAbs(target) && !isReadOnly {
			all = append(all, Path{Path: source, Place: volumePlace + path.Clean(target)})
		}
	}
	if len(s.Images) > 0 {
		all = append(all, Path{Path: engine})
	}
	return all
}

// dockerRoot is the data-root of the machine's Docker.
func (m *machine) dockerRoot() string {
	if i := slices.IndexFunc(m.own, func(s *Service) bool { return s.name == "docker" && !s.IsUsers }); i >= 0 {
		for _, p := range pathsIn(m.own[i].Text()) {
			if p.Place == "data_root" {
				return p.Path
			}
		}
	}
	return "/var/lib/docker"
}

func captures(pattern *regexp.Regexp, text string) []string {
	return lists.Map(pattern.FindAllStringSubmatch(text, -1), func(m []string) string { return m[1] })
}
