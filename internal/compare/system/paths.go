package system

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds the paths in any kind of text, and tells by the words around them which have data.

// These places are not keys. The target of a volume follows volumePlace.
const statePlace, ownedPlace, volumePlace = "state_directory", "tmpfiles", "volume "

var (
	// token matches a word or a path, and heading a word that opens a section of INI, TOML, YAML or JSON.
	token   = regexp.MustCompile(`(?:[\pL\pN_.@+%~/-]|\$\{?\w+\}?)+`)
	heading = regexp.MustCompile(`^["']?\s*(?:\]+\s*$|:\s*$|[:=]?\s*\{)`)
	// restOfQuote matches the rest of a quoted path with spaces.
	restOfQuote = regexp.MustCompile(`^((?: \w[\w./-]*)+)["']`)
	// vagueKey matches the keys that say nothing without their section.
	vagueKey  = regexp.MustCompile(`^(?:root_?)?(?:path|dir|directory|folder|location|file|filename|name|url)s?$`)
	camelCase = regexp.MustCompile(`([a-z])([A-Z])`)
)

// pathsIn returns the absolute paths in a text. The place of each is the word before it.
func pathsIn(text string) (all []Path) {
	var section, key string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		for _, at := range token.FindAllStringIndex(line, -1) {
			word, rest := strings.TrimLeft(line[at[0]:at[1]], "-+@"), line[at[1]:]
			isURL := strings.HasPrefix(word, "//") && !strings.HasPrefix(word, "///")
			switch {
			case word == "" || isURL:
			case word[0] == '/':
				if m := restOfQuote.FindStringSubmatch(rest); m != nil {
					word += m[1]
				}
				place := snakeCase(key)
				if vagueKey.MatchString(place) {
					place = snakeCase(section) + "_" + place
				}
				all = append(all, Path{Path: word, Place: place})
			case strings.HasPrefix(rest, "://"): // a scheme is no key
			default:
				key = word
				if heading.MatchString(rest) {
					section = word
				}
			}
		}
	}
	return all
}

func snakeCase(key string) string {
	return strings.ToLower(strings.NewReplacer("-", "_", ".", "_").Replace(camelCase.ReplaceAllString(key, "${1}_$2")))
}

// words matches a text that has one of some words, also as the first part of one such as datadir.
func words(list string) *regexp.Regexp {
	return regexp.MustCompile(`(?:^|[^a-z])(?:` + list + `)s?(?:dir|directory|path|root|folder|file|[^a-z]|$)`)
}

var (
	dataWord = words(`(?:pg|app)?data|metadata|state|db|database|storage|store|spool|repository|repositories`)
	homeWord = words(`home|work|working`)
	// expendableWord matches what can be made again or lives elsewhere too, and what a service only reads.
	expendableWord = words(`log|logging|cache|tmp|temp|backup|dump|download|incomplete|www|web|static|document|index|` +
		`key|cert|certificate|password|secret|token|credential|pid|socket|plugin|environment|read_only|inaccessible`)
	writablePlace = regexp.MustCompile(`^(?:read_write_(?:paths|directories)|bind_paths|` + ownedPlace + `)$`)
	// usualPlace matches the folders in which people keep data.
	usualPlace = regexp.MustCompile(`^/(?:var/(?:lib|db|spool|mail|www)|srv|data|home|mnt|opt|persist)/`)
	ownFolder  = regexp.MustCompile(`^/var/(?:lib|lib/private|db|spool)/[^/]+$`)
	// afresh matches the folders of certificates, which are ordered again, and those named after a hash of their settings.
	afresh = regexp.MustCompile(`^/var/lib/acme(?:/|$)|/[0-9a-f]{16,}(?:/|$)`)
	// shared matches the folders that belong to no single service.
	shared       = regexp.MustCompile(`^/(?:var(?:/(?:lib|lib/private|db|spool))?|home|etc(?:/.*)?)?$`)
	databaseFile = regexp.MustCompile(`\.(?:db|sqlite3?)$`)
)

// rate cleans paths, and decides how certain those with a place are.
func (s *Service) rate(found []Path, specifiers *strings.Replacer) (all []Path) {
	var writable, declared, expendable []string
	for _, p := range found {
		p.Path = specifiers.Replace(p.Path)
		if i := strings.IndexAny(p.Path, "%$"); i >= 0 { // the folder above stands for all instances of a template
			p.Expendable = p.Path[i] == '$' || s.IsBase
			p.Path = path.Dir(p.Path[:i])
		}
		p.Path = path.Clean(p.Path)
		if !path.IsAbs(p.Path) || s.root(p.Path) != "" {
			continue
		}
		isVolume := strings.HasPrefix(p.Place, volumePlace)
		key := strings.TrimSuffix(p.Place, "_environment")
		p.Expendable = p.Expendable || expendableWord.MatchString(key) || IsDisposable(p.Path) || afresh.MatchString(p.Path) || shared.MatchString(p.Path)
		p.isDeclared = !p.Expendable && (isVolume || dataWord.MatchString(key) || (homeWord.MatchString(key) && !isPersonal(p.Path)))
		if p.Expendable {
			expendable = append(expendable, p.Path)
		} else if p.isDeclared {
			declared = append(declared, p.Path)
		}
		if isVolume || p.Place == statePlace || (writablePlace.MatchString(p.Place) && p.Place != ownedPlace) {
			writable = append(writable, p.Path)
		}
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	for i := range all {
		p := &all[i]
		p.Expendable = p.Expendable || (slices.Contains(expendable, p.Path) && !slices.Contains(declared, p.Path))
		isWritable := slices.ContainsFunc(writable, func(folder string) bool { return IsWithin(p.Path, folder) })
		isOthers := p.Place != statePlace && (s.isExporter() || s.IsBase || (s.isConfined() && !isWritable))
		switch {
		case p.Place == "":
		case isOthers || IsDisposable(p.Path) || afresh.MatchString(p.Path) || shared.MatchString(p.Path):
		case s.isCertain(*p):
			p.Certainty = Certain
		case isWritable || p.isDeclared || writablePlace.MatchString(p.Place) || usualPlace.MatchString(p.Path):
			p.Certainty = Likely
		}
	}
	return all
}

func (s *Service) isCertain(p Path) bool {
	switch {
	case p.Expendable:
		return false
	case p.Place == statePlace || strings.HasPrefix(p.Place, volumePlace):
		return true
	case len(s.Images) > 0 || s.isBackup(): // these name the paths inside a container, or those of other services
		return false
	}
	return p.isDeclared || ownFolder.MatchString(p.Path) || databaseFile.MatchString(p.Path)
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
	text, engine, volumes := s.allText(), "/var/lib/docker", "/var/lib/docker/volumes/"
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

func captures(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return all
}
