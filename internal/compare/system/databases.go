package system

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds out which SQL database a service uses, by its settings and by the units that it requires.

// Engine is a kind of SQL database. MariaDB counts as MySQL.
type Engine string

const (
	SQLite     Engine = "SQLite"
	PostgreSQL Engine = "PostgreSQL"
	MySQL      Engine = "MySQL"
)

// Database is what a system shows about that of a service.
type Database struct {
	// Engines are those that the best evidence names; none if there is no evidence.
	Engines  []Engine
	Evidence Evidence
	// Names are those that the settings give to the database.
	Names []string
}

// Evidence says what names the engines of a [Database], the weakest first.
type Evidence int

const (
	// byOrder is a server's unit after which the service starts. Many modules order theirs after a server that it may not use.
	byOrder Evidence = iota + 1
	// byRequirement is a server's unit that it requires.
	byRequirement
	// byAddress is a setting with the server's socket or host name.
	byAddress
	// byChoice is a setting with the engine itself, or a URL.
	byChoice
)

// Server returns the engine if the service uses one SQL server and nothing else.
func (d Database) Server() Engine {
	if len(d.Engines) != 1 || d.Engines[0] == SQLite {
		return ""
	}
	return d.Engines[0]
}

func (d Database) isSQLite() bool { return slices.Equal(d.Engines, []Engine{SQLite}) }

// These match the keys of settings, in snake case and behind their section.
var (
	databaseKey = regexp.MustCompile(`(?:^|_)(?:db|database|dialect|datasource_url|sqlalchemy|(?:dsn|adapter)$)`)
	// engineKey has the choice itself. Other keys may have a default for an engine that is not in use.
	engineKey = regexp.MustCompile(`(?:^|_)(?:db|database)?(?:type|engine|driver|dialect|backend|adapter|vendor|client|connection|provider|kind)$|(?:^|_)(?:db|database)$`)
	// addressKey says where the server is.
	addressKey = regexp.MustCompile(`(?:host|hostname|socket|address|server)$`)
	nameKey    = regexp.MustCompile(`(?:^|_)(?:(?:db|database)_?name|database|pgdatabase|postgres_db|db_url_database)$`)
)

// These match values.
var (
	engineName = regexp.MustCompile(`(?i)(?:^|[^a-z])(?:(postgres|postgis|pgsql|psycopg)|(mysql|mariadb)|sqlite)`)
	// databaseURL has the scheme and the name of the database as its groups.
	databaseURL = regexp.MustCompile(`^(?:jdbc:)?([\w+]+):(?://[^/]*/([\w-]+)(?:\?|$))?`)
	plainName   = regexp.MustCompile(`^[\w-]+$`)
)

// engineIn returns the engine that a text names, if any.
func engineIn(text string) []Engine {
	switch m := engineName.FindStringSubmatch(text); {
	case m == nil:
		return nil
	case m[1] != "":
		return []Engine{PostgreSQL}
	case m[2] != "":
		return []Engine{MySQL}
	}
	return []Engine{SQLite}
}

// namesEngine is a quick test that spares most services the reading of their settings.
func (s *Service) namesEngine() bool {
	text := strings.ToLower(s.Text())
	return slices.ContainsFunc([]string{"sql", "postg", "psycopg", "mariadb"}, func(part string) bool { return strings.Contains(text, part) })
}

// Database reads the service's settings and dependencies. Servers, their exporters and backups have none of their own.
func (s *Service) Database() (d Database) {
	if s.IsBase || s.isExporter() || s.isBackup() || databaseUnit.MatchString(s.name) {
		return d
	}
	engines := map[Evidence][]Engine{byOrder: serversAmong(s.Settings.Words("After")), byRequirement: serversAmong(s.Settings.Words("Requires", "BindsTo"))}
	for _, setting := range s.allSettings() {
		key, value := setting.key, setting.value
		isAboutDatabase := databaseKey.MatchString(key)
		switch url := databaseURL.FindStringSubmatch(value); {
		case isAboutDatabase && url != nil && engineIn(url[1]) != nil:
			engines[byChoice] = append(engines[byChoice], engineIn(url[1])...)
			d.Names = append(d.Names, url[2])
		case isAboutDatabase && setting.choosesEngine():
			engines[byChoice] = append(engines[byChoice], engineIn(value)...)
		case isAboutDatabase && addressKey.MatchString(key):
			engines[byAddress] = append(engines[byAddress], engineIn(value)...)
		case nameKey.MatchString(key) && plainName.MatchString(value):
			d.Names = append(d.Names, value)
		}
	}
	d.Names = lists.Without(lists.Union(d.Names), []string{""})
	for evidence, named := range engines {
		if len(named) > 0 && evidence > d.Evidence {
			d.Engines, d.Evidence = slices.Compact(slices.Sorted(slices.Values(named))), evidence
		}
	}
	return d
}

func serversAmong(units []string) (all []Engine) {
	for _, unit := range lists.Filter(units, serverUnit.MatchString) {
		all = append(all, engineIn(unit)...)
	}
	return all
}

var serverUnit = regexp.MustCompile(`^(?:postgresql|mysql|mariadb)\.(?:service|target)$`)

// choosesEngine reports whether a setting has the name of an engine or of its driver. No database is named after a driver.
func (s setting) choosesEngine() bool {
	isDriver := s.value == "psycopg2" || s.value == "sqlite3"
	isFile := strings.Contains(s.value, "/") && !strings.Contains(s.value, "backends")
	return engineIn(s.value) != nil && !isFile && (engineKey.MatchString(s.key) || isDriver)
}

// hiddenSettings returns the files outside of the store from which the service gets settings.
func (s *Service) hiddenSettings() []string {
	isOutside := func(file string) bool { return s.root(strings.TrimPrefix(file, "-")) == "" }
	return slices.Concat(lists.Filter(s.Settings["EnvironmentFile"], isOutside), s.Settings["LoadCredential"],
		captures(envFileOption, s.Text()), captures(sourcedFile, s.Text()), captures(urlFromFile, s.Text()))
}

// The group of each of these is a file.
var (
	envFileOption = regexp.MustCompile(`--env-file['"]?[= ]\s*(\S+)`)
	sourcedFile   = regexp.MustCompile(`(?m)(?:^|[;&])\s*(?:source|\.)\s+['"]?(/(?:run|var|root|persist)/[\w./-]+)`)
	// urlFromFile matches DATABASE_URL_FILE=FILE and DATABASE_URL="$(cat FILE)".
	urlFromFile = regexp.MustCompile(`(?i)(?:db|database)[_.-]?(?:url|uri|dsn)(?:[_.-]?file['"]?\s*[=: ]|=['"]?\$\((?:cat|<))\s*['"]?([/%$][^\s'")]+)`)
)

// createStatement matches a statement of SQL in a script. Its group is the name.
var createStatement = regexp.MustCompile("(?i)create database(?: if not exists)? [\\\\\"'`]*([\\w-]+)")

// createsDatabase reports whether a service of the same machine creates a database with that name.
func (s *Service) createsDatabase(name string) bool {
	return slices.ContainsFunc(s.own, func(other *Service) bool { return slices.Contains(captures(createStatement, other.Text()), name) })
}

// Cluster returns the data folder of a service that runs PostgreSQL; empty for any other.
func (s *Service) Cluster() string {
	i := slices.IndexFunc(s.Data, func(p Path) bool { return p.isCluster() && p.Certainty == Certain && !p.Volatile })
	if i < 0 || len(s.Images) > 0 {
		return ""
	}
	return s.Data[i].Path
}
